name: traces-ablation
question: Can agents divide tasks among themselves using only traces (shared markers that fade over time)?
source: Grassé 1959 (stigmergy); Bonabeau, Dorigo and Theraulaz 1999; the ablations are our own
model: traces
parameters:
  agents: 10
  traces: 'on'
  halfLifeMs: 30000
  latencyMs: 50
  deathShare: 0
sweep:
  agents: [3, 10, 30]
  traces: ['on', 'off', random, memory]
seeds: 1..10
agents: $agents
tasks: 60
network:
  latency: { kind: lognormal, medianMs: $latencyMs, sigma: 0.5 }
  lossShare: 0.01
workMs: 10000
halfLifeMs: $halfLifeMs
traces: $traces
deathShare: $deathShare
metrics: [makespanMs, doubleWork, wastedMs, waitedMs, speedup, packetsPerTask]
