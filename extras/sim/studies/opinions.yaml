name: opinions
question: Do a few stubborn agents convert all others, if each agent copies either one other agent or the majority of three?
source: Mobilia 2003 (one zealot among copiers); the majority of three follows Galam 2002
model: peers
parameters: { agents: 20, stubborn: 2, asks: 1, loss: 0 }
labels: { stubborn: stubborn agents, asks: agents asked, loss: packets lost }
sweep: { stubborn: [2, 6], asks: [1, 3], loss: [0, 0.2] }
seeds: 1..30
peers: $agents
network: { latency: { kind: uniform, minMs: 10, maxMs: 150 }, lossShare: $loss }
behaviour: ./opinions.ts
settings: { asks: $asks }
population: [{ count: $stubborn, settings: { stubborn: true } }]
phases: { bootMs: 1000, runMs: 40000, settleMs: 1400 }
metrics: { opinion: share of agents that hold opinion 1 }
