name: failover
question: How long does failover take in the lower-level coalition protocol, when a worker, coordinator or requester crashes?
source: Gray and Cheriton 1989 (leases)
# This runs the lower-level protocol in protocol/coalition, with a coordinator and leases, and not `self.formCoalition`.
model: team
parameters:
  kill: worker
  leaseMs: 2000
sweep:
  kill: [nobody, worker, coordinator, asker]
  leaseMs: [1000, 2000, 4000]
seeds: 1..10
agents: 10
jobs: 10
itemsPerJob: 4
network:
  latency: { kind: uniform, minMs: 10, maxMs: 120 }
  lossShare: 0.01
workMs: 10000
leaseMs: $leaseMs
skillShare: 0.7
kill: $kill
metrics: [handoverMs, makespanMs, finishedShare, awardsPerItem, acceptedTwice, crashes]
thresholds:
  - { metric: acceptedTwice, statistic: max, atMost: 0 }
  - { metric: finishedShare, statistic: mean, atLeast: 0.9 }
