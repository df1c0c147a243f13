name: knowledge-partition
question: How soon do replicas converge after a network partition, and is any data lost?
source: Kleppmann 2022 (Byzantine fault tolerant CRDTs); Meyer 2023 (range-based reconciliation)
model: knowledge
parameters:
  agents: 10
  islands: 2
  healMs: 30000
  lossShare: 0.05
sweep:
  agents: [6, 12, 24]
  islands: [2, 3]
  healMs: [5100, 30000]
seeds: 1..5
agents: $agents
network:
  latency: { kind: uniform, minMs: 10, maxMs: 120 }
  lossShare: $lossShare
claimsPerSecond: 5
subjects: 20
writeMs: 30000
timeoutMs: 30000
faults:
  - { kind: islands, count: $islands, fromMs: 5000, untilMs: $healMs }
churn:
  share: 0.3
  session: { kind: exponential, meanMs: 10000 }
  absence: { kind: exponential, meanMs: 2000 }
metrics: [convergedMs, isConverged, lostClaims, knownShare, knownShareMin, conflicts, conflictsAgree, bytesPerClaim]
thresholds:
  - { metric: isConverged, statistic: min, atLeast: 1 }
  - { metric: lostClaims, statistic: max, atMost: 0 }
  - { metric: conflictsAgree, statistic: min, atLeast: 1 }
  - { metric: convergedMs, statistic: median, atMost: 10000 }
