name: gossip-partition
question: Do messages that were published during a network partition arrive after the partition ends?
extends: ./gossip-propagation.yaml
parameters:
  peers: 300
  healMs: 7000
sweep:
  peers: [300]
  healMs: [5500, 7000, 9000, 13000]
faults:
  - { kind: islands, count: 2, fromMs: 5000, untilMs: $healMs }
metrics: [reach, delayP50Ms, delayP99Ms, fetchedShare]
thresholds:
  - { metric: reach, statistic: min, atLeast: 0.5 }
