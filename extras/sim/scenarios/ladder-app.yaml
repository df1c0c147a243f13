name: ladder-app
question: How do a supervisor, independent agents and a mesh compare when the job grows with the team, from 3 to 1,000 agents?
source: Kim et al. 2025 (supervisor overhead of 27, 40 and 70 % at 2, 4 and 8 agents, for LLMs; these values are not inputs of the model)
model: job
parameters:
  agents: 10
  arm: mesh
  handleMs: 500
sweep:
  agents: [3, 10, 30, 100, 1000]
  arm: [sequential, independent, supervisor, mesh]
seeds: 1..5
agents: $agents
job: app
modules: 0
network:
  latency: { kind: geographic, accessMs: 5 }
  lossShare: 0.001
arm: $arm
handleMs: $handleMs
bidders: 8
bidWindowMs: 600
bidThinkMs: 50
conventionShare: 0.7
metrics: [makespanMs, speedup, quality, messages, messagesPerPart, costMs, costOverWork, hubOverhead]
