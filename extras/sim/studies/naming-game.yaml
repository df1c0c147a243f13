name: naming-game
question: How does the time until all agents use the same word grow with the number of agents?
source: Baronchelli, Felici, Loreto, Caglioti and Steels 2006
model: peers
parameters: { peers: 50, mode: light, agreement: 1, net: all, degree: 8 }
labels: { peers: agents }
sweep: { peers: [100, 300, 1000, 3000] }
seeds: 1..10
mode: $mode
peers: $peers
topology: { kind: $net, degree: $degree, rewiredShare: 0.1 }
network: { latency: { kind: uniform, minMs: 10, maxMs: 50 } }
behaviour: ./naming-game.ts
settings: { agreement: $agreement }
phases: { bootMs: 500, runMs: 400000, settleMs: 0 }
until: consensusMs
metrics: { consensusMs: "time until consensus, ms", words: { type: number, label: words per agent } }
plots: [{ x: peers, y: consensusMs, scale: log-log }]
