name: schelling
question: Does a mild preference for similar neighbours segregate a town?
source: Schelling 1971
model: peers
parameters: { peers: 1000, side: 36, homophily: 0.4, steps: 50 }
labels: { homophily: share of similar neighbours that an agent needs }
sweep: { homophily: [0.2, 0.3, 0.4, 0.5, 0.6] }
seeds: 1..10
peers: $peers
steps: $steps
space: { kind: grid, width: $side, height: $side }
behaviour: ./schelling.ts
settings: { homophily: $homophily }
metrics: { similar: share of neighbours in the same group }
