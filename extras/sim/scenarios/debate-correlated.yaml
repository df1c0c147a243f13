name: debate-correlated
question: When does a debate find the right answer that a vote misses, and when does it make a shared error worse?
source: Du et al. 2023 (debate); Ladha 1992 (shared errors); the probabilities that an agent changes its answer are our own assumptions
model: debate
parameters:
  agents: 7
  correlation: 0
  rounds: 3
  opensToRight: 0.4
  maliciousShare: 0
sweep:
  correlation: [0, 0.3, 0.6]
  rounds: [0, 1, 3]
  opensToRight: [0.1, 0.4]
  maliciousShare: [0, 0.3]
seeds: 1..5
agents: $agents
network:
  latency: { kind: uniform, minMs: 10, maxMs: 120 }
  lossShare: 0.01
questions: 100
competence: 0.5
correlation: $correlation
rounds: $rounds
opensToRight: $opensToRight
opensToWrong: 0.2
maliciousShare: $maliciousShare
thinkMs: 1000
metrics: [right, wrong, undecided, converged, firstRight, settledMs, messagesPerQuestion]
