name: rumour
question: How far and how fast does a rumour spread when each agent tells a few others?
model: peers
parameters: { peers: 30, tells: 3 }
labels: { tells: others that each agent tells }
sweep: { tells: [1, 2, 3, 4] }
seeds: 1..10
peers: $peers
network: { latency: { kind: uniform, minMs: 10, maxMs: 150 } }
behaviour: ./rumour.ts
settings: { tells: $tells }
phases: { bootMs: 2000, runMs: 20000, settleMs: 0 }
metrics: { reached: agents that heard the rumour, mostMs: "time until 80 % have heard it, ms" }
