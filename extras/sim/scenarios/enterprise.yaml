name: enterprise
question: Can 1,000 agents in nested teams of the lower-level coalition protocol complete six deliverables while a tenth of the agents crash?
source: Shehory and Kraus 1998 (coalitions); the six domains and their skills are our own
# This runs the lower-level protocol in protocol/coalition, with a coordinator and leases, and not `self.formCoalition`.
model: enterprise
parameters:
  agents: 1000
  deadShare: 0
  dies: anyone
sweep:
  agents: [100, 300, 1000]
  deadShare: [0, 0.1]
seeds: 1..6
agents: $agents
deadShare: $deadShare
dies: $dies
network:
  latency: { kind: uniform, minMs: 10, maxMs: 120 }
workMs: 20000
leaseMs: 30000
metrics: [deliverables, wholeShare, makespanMs, messagesPerAgent, largestShare, coalitions, depth, taskedShare, died, leadersDied]
thresholds:
  - { metric: deliverables, statistic: min, atLeast: 6 }
  - { metric: wholeShare, statistic: min, atLeast: 1 }
