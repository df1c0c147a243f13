name: drift-remedies
question: How much of the loss from agent drift does each countermeasure avoid, and do their effects add up?
source: Rath 2026 (35 % by consolidation, 42 % by drift-aware routing, 28 % by anchoring, 82 % together, for LLMs; these values are not inputs of the model)
model: drift
parameters:
  remedy: all
  driftPerTask: 0.0005
  driftingShare: 0.6
sweep:
  remedy: [none, consolidation, routing, anchoring, all]
  driftingShare: [0.6, 1]
seeds: 1..20
agents: 9
network:
  latency: { kind: uniform, minMs: 10, maxMs: 120 }
  lossShare: 0.01
remedy: $remedy
tasks: 900
workMs: 5000
driftPerTask: $driftPerTask
driftingShare: $driftingShare
costOfDistance: 1
consolidateEvery: 25
noise: 0.4
metrics: [lossShare, lossAvoided, distance, successShare, alarms, falseAlarms, messagesPerTask]
