name: error-amplification
question: How much does each team structure amplify errors, and how much does verification help?
source: Kim et al. 2025 (independent ×17.2, centralised ×4.4, hybrid ×5.1, decentralised ×7.8 for LLMs; these factors are not inputs of the model)
model: errors
parameters:
  form: mesh
  verifies: true
  slipShare: 0.05
sweep:
  form: [single, independent, centralised, hybrid, mesh]
  verifies: [true, false]
  slipShare: [0.02, 0.05, 0.1]
seeds: 1..20
agents: 8
network:
  latency: { kind: uniform, minMs: 10, maxMs: 120 }
  lossShare: 0.01
form: $form
verifies: $verifies
stages: 8
width: 6
slipShare: $slipShare
catchShare: 0.7
falseAlarmShare: 0.03
workMs: 10000
reviewMs: 2000
metrics: [amplification, wrongAtEnd, wrongParts, makespanMs, worksPerPart, packetsPerPart]
