name: discovery-recall
question: What are the recall and cost of DHT discovery as the mesh grows, with churn and malicious nodes?
model: discovery
parameters:
  nodes: 1000
  churnShare: 0.1
  maliciousShare: 0.1
sweep:
  nodes: [100, 300, 1000]
  churnShare: [0, 0.1]
  maliciousShare: [0, 0.1, 0.3]
seeds: 1..3
nodes: $nodes
agentsPerNode: 5
queries: 60
index: dht
churnShare: $churnShare
maliciousShare: $maliciousShare
metrics: [recallAt5, failed, messages, messagesMax, bytes, bytesMax, durationMs, deadShare, refused, holderRatio]
thresholds:
  - { metric: recallAt5, statistic: mean, atLeast: 0.9, where: { nodes: 1000, churnShare: 0.1, maliciousShare: 0.1 } }
  - { metric: recallAt5, statistic: mean, atLeast: 0.9, where: { nodes: 300, churnShare: 0.1, maliciousShare: 0.1 } }
  - { metric: messagesMax, statistic: max, atMost: 200 }
  - { metric: bytesMax, statistic: max, atMost: 131072 }
