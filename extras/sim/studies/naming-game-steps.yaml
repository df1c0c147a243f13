name: naming-game-steps
question: How many steps does it take until all agents use the same word?
source: Baronchelli, Felici, Loreto, Caglioti and Steels 2006
model: peers
parameters: { peers: 50, mode: stepped, agreement: 1, messages: false, latencyMs: 30 }
labels: { peers: agents }
seeds: 1..30
mode: $mode
peers: $peers
steps: 5000
# Used in the light and the full mode, where a step takes one second.
network: { latency: { kind: constant, ms: $latencyMs } }
behaviour: ./naming-game-steps.ts
settings: { agreement: $agreement, messages: $messages }
until: consensusStep
metrics: { consensusStep: steps until consensus }
