name: negotiation-conflicts
question: What share of conflicts do agents resolve correctly without a person, with and without malicious peers?
source: Vickrey 1961, Clarke 1971, Groves 1973 (resources); Faratin, Sierra and Jennings 1998 (offers); Genest and Zidek 1986 (opinions)
model: negotiation
parameters:
  competence: 0.8
  maliciousShare: 0
sweep:
  competence: [0.6, 0.8, 0.95]
  maliciousShare: [0, 0.2, 0.4]
seeds: 1..10
agents: 20
network:
  latency: { kind: uniform, minMs: 10, maxMs: 120 }
  lossShare: 0.01
conflicts: 200
everyMs: 20000
waitMs: 3000
competence: $competence
maliciousShare: $maliciousShare
arbiterShare: 0.5
metrics: [solvedShare, rightShare, solvedResource, solvedGoal, solvedPriority, solvedInformation, solvedIssues, dealShare, settledMs, longestWaitMs, messagesPerConflict]
