name: regions-four
question: How long does an analysis of four regions take with one agent, and with four in parallel?
source: a published example that takes 160 s sequentially and 45 s concurrently; the model takes only the 40 s per region from that example
model: job
parameters:
  arm: mesh
sweep:
  arm: [sequential, supervisor, mesh]
seeds: 1..20
agents: 5
job: regions
modules: 0
network:
  latency: { kind: geographic, accessMs: 5 }
  jitterShare: 0.2
  lossShare: 0.01
arm: $arm
handleMs: 500
bidders: 4
bidWindowMs: 600
bidThinkMs: 50
conventionShare: 1
metrics: [makespanMs, speedup, messages, costOverWork]
