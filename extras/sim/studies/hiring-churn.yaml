name: hiring-churn
question: Do the coalitions of ordinary agents finish their jobs correctly under churn, when some workers lie?
model: peers
parameters: { liars: 0, checked: true }
labels: { liars: workers that bid high and deliver wrong results }
sweep: { liars: [0, 2], checked: [true, false] }
seeds: 1..6
peers: 11
network: { latency: { kind: uniform, minMs: 10, maxMs: 120 }, lossShare: 0.01 }
program: ./hiring.ts
settings: { liars: $liars, isChecked: $checked, jobs: 20 }
churn: { share: 0.3, session: { kind: constant, ms: 30000 }, absence: { kind: constant, ms: 5000 } }
phases: { bootMs: 1000, runMs: 900000, settleMs: 0 }
until: { metric: done, atLeast: 1 }
metrics: { rightShare: share of jobs whose results are all right, longestSeconds: "time of the slowest job, s" }
