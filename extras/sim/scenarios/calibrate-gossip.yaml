name: calibrate-gossip
question: Does simulated gossip have the same delay and cost as gossip among real nodes?
model: gossip
parameters:
  peers: 50
  messages: 40
seeds: 1..5
peers: $peers
dials: 10
network:
  latency: { kind: uniform, minMs: 10, maxMs: 150 }
  jitterShare: 0.1
gossip:
  implementation: js-libp2p
workload: { sources: 5, messages: $messages, intervalMs: 1000 }
phases: { warmUpMs: 5000, lingerMs: 3000 }
metrics: [reach, delayP50Ms, delayP95Ms, sendsPerDelivery, meshDegree]
thresholds:
  - { metric: reach, statistic: min, atLeast: 1 }
