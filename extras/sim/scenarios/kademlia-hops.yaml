name: kademlia-hops
question: Do the hops of a lookup grow with the logarithm of the number of peers?
source: Maymounkov and Mazières 2002, Kademlia, section 3
model: kademlia
parameters:
  peers: 1000
sweep:
  peers: [100, 1000, 10000, 100000]
seeds: 1..3
peers: $peers
network:
  latency: { kind: uniform, minMs: 10, maxMs: 150 }
lookups: 200
bucketSize: 8
metrics: [hops, requests, durationMs, success]
thresholds:
  - { metric: success, statistic: min, atLeast: 0.97 }
