name: peers-moves
question: Does every message reach its agent while agents move between nodes and links lose packets?
model: peers
parameters:
  peers: 30
  loss: 0.1
seeds: 1..3
peers: $peers
network:
  latency: { kind: uniform, minMs: 10, maxMs: 150 }
  jitterShare: 0.1
workload: { questionsPerSecond: 20, standingSpaces: 0, jobEveryMs: 0 }
phases: { bootMs: 2000, runMs: 20000, settleMs: 90000 }
faults:
  - { kind: drop, share: $loss, fromMs: 3000, untilMs: 22000 }
movesPerSecond: 0.5
mustHappen: [retry, relocation]
metrics: [deliveredShare, retries, relocations, pathsMissing]
thresholds:
  - { metric: pathsMissing, statistic: max, atMost: 0 }
  - { metric: deliveredShare, statistic: min, atLeast: 1 }
