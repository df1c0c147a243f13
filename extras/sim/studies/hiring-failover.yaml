name: hiring-failover
question: How long does a coalition of ordinary agents take when a winner's machine crashes?
model: peers
parameters: { repeatable: true, crashAtMs: 10000 }
# With the later time, the job ends before the crash.
sweep: { crashAtMs: [10000, 140000], repeatable: [true, false] }
seeds: 1..6
peers: 11
network: { latency: { kind: uniform, minMs: 10, maxMs: 120 }, lossShare: 0.01 }
program: ./hiring.ts
settings: { isRepeatable: $repeatable, jobs: 1, workMs: 10000 }
# Machine 1 has the best bidder, which is then in the middle of its part.
faults: [{ kind: crash, peers: [1], fromMs: $crashAtMs }]
phases: { bootMs: 1000, runMs: 150000, settleMs: 0 }
until: { metric: done, atLeast: 1 }
metrics: { longestSeconds: "time of the job, s", rightShare: share of jobs whose results are all right }
