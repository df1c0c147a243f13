name: gossip-propagation
question: How fast and at what cost does a message reach everyone, as the mesh grows?
model: gossip
parameters:
  peers: 500
  degree: 6
sweep:
  peers: [100, 300, 1000, 3000]
seeds: 1..5
peers: $peers
dials: 10
network:
  latency: { kind: uniform, minMs: 10, maxMs: 150 }
  jitterShare: 0.1
gossip:
  degree: $degree
workload: { sources: 5, messages: 20, intervalMs: 500 }
phases: { warmUpMs: 5000, lingerMs: 5000 }
metrics: [reach, delayP50Ms, delayP99Ms, sendsPerDelivery, controlPerDelivery]
thresholds:
  - { metric: reach, statistic: min, atLeast: 1 }
  - { metric: sendsPerDelivery, atMost: 12 }
