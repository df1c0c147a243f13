name: swarm-search
question: How much does sharing results improve a search, compared with sharing nothing or sharing invented results?
source: Kennedy and Eberhart 1995; Clerc and Kennedy 2002 (particle swarm optimization and its constants)
model: search
parameters:
  agents: 20
  sharing: found
  landscape: bowl
sweep:
  agents: [5, 20]
  sharing: [found, none, made-up]
  landscape: [bowl, valley, hills]
seeds: 1..10
agents: $agents
network:
  latency: { kind: lognormal, medianMs: 50, sigma: 0.5 }
  lossShare: 0.01
landscape: $landscape
dimensions: 5
evaluationsPerAgent: 100
evaluateMs: 1000
sharing: $sharing
metrics: [digits, loss, makespanMs, bytesPerTry]
