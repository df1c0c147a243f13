name: peers-faults
question: Do the guarantees of the mesh hold under packet loss, partitions, crashes and moving agents?
model: peers
parameters:
  peers: 20
  loss: 0.1
  settleMs: 90000
seeds: 1..3
peers: $peers
network:
  latency: { kind: uniform, minMs: 10, maxMs: 150 }
  jitterShare: 0.1
workload: { questionsPerSecond: 5, entriesPerSecond: 5, standingSpaces: 5, membersPerSpace: 6, jobEveryMs: 1000 }
readMs: 200
phases: { bootMs: 2000, runMs: 40000, settleMs: $settleMs }
faults:
  - { kind: drop, share: $loss, fromMs: 3000, untilMs: 42000 }
  - { kind: duplicate, share: 0.05, fromMs: 3000, untilMs: 42000 }
  - { kind: reorder, share: 0.1, delayMsMax: 2000, fromMs: 3000, untilMs: 42000 }
  - { kind: islands, count: 2, fromMs: 15000, untilMs: 25000 }
churn:
  share: 0.3
  session: { kind: exponential, meanMs: 15000 }
  absence: { kind: exponential, meanMs: 4000 }
movesPerSecond: 0.5
undeliverablePerSecond: 0.2
skewMs: 500
mustHappen: [retry, dead letter, space sync, parked entry, crash, redelivery, relocation]
metrics: [deliveredShare, retries, deadLetters, spaceSyncs, parkedEntries, redeliveries, relocations, crashes, pathsMissing]
thresholds:
  - { metric: pathsMissing, statistic: max, atMost: 0 }
  - { metric: deliveredShare, statistic: min, atLeast: 0.9 }
