name: coalition-churn
question: Do teams of the lower-level coalition protocol finish jobs correctly under churn, when some agents lie about their skills?
source: Shehory and Kraus 1998 (coalitions); Smith 1980 (contract net); ampmesh adds the churn and the malicious peers
# This runs the lower-level protocol in protocol/coalition, with a coordinator and leases, and not `self.formCoalition`.
model: team
parameters:
  agents: 20
  maliciousShare: 0
  meanUpMs: 600000
  learns: true
sweep:
  maliciousShare: [0, 0.2, 0.4]
  meanUpMs: [600000, 60000, 20000]
  learns: [true, false]
seeds: 1..10
agents: $agents
jobs: 20
itemsPerJob: 5
network:
  latency: { kind: uniform, minMs: 10, maxMs: 120 }
  lossShare: 0.01
workMs: 5000
leaseMs: 2000
skillShare: 0.5
maliciousShare: $maliciousShare
catchShare: 0.9
learns: $learns
meanUpMs: $meanUpMs
meanDownMs: 5000
metrics: [finishedShare, rightShare, makespanMs, awardsPerItem, messagesPerItem, handoverMs, acceptedTwice]
thresholds:
  - { metric: acceptedTwice, statistic: max, atMost: 0 }
