name: team
question: How much longer does a job take when its experts fail and try again?
model: peers
parameters: { peers: 5, failShare: 0, loss: 0 }
labels: { failShare: share of attempts that fail }
sweep: { failShare: [0, 0.3, 0.6] }
seeds: 1..10
peers: $peers
network: { latency: { kind: uniform, minMs: 10, maxMs: 150 }, lossShare: $loss }
program: ./team.ts
settings: { failShare: $failShare }
phases: { bootMs: 1000, runMs: 65000, settleMs: 0 }
metrics: { seconds: "time of the job, s", missing: chapters that are missing, attempts: attempts of all experts }
