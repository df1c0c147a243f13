name: peers-standard
question: How do traffic and discovery change as a mesh of full peers grows?
model: peers
parameters:
  peers: 100
sweep:
  peers: [30, 100]
seeds: 1..3
peers: $peers
network:
  latency: { kind: uniform, minMs: 10, maxMs: 150 }
  jitterShare: 0.1
phases: { bootMs: 2000, runMs: 30000, settleMs: 10000 }
metrics: [deliveredShare, broadcastsHeard, discoveriesAnsweredShare, claimsWrittenShare, decisionsAlikeShare, jobsClosed, sendsPerDelivery, directPackets, eventsPerSecond]
thresholds:
  - { metric: deliveredShare, statistic: min, atLeast: 1 }
  - { metric: discoveriesAnsweredShare, statistic: min, atLeast: 0.9 }
  # The bound is below 1 because an agent may write its first claims before it has joined its space.
  - { metric: claimsWrittenShare, statistic: min, atLeast: 0.98 }
  - { metric: decisionsAlikeShare, statistic: min, atLeast: 0.9 }
