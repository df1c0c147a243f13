name: boids
question: How strongly must birds match their neighbours' direction to form flocks?
source: Reynolds 1987
model: peers
parameters: { peers: 1000, side: 200, match: 0.05, steps: 300 }
labels: { match: weight of the neighbours' direction }
sweep: { match: [0, 0.05, 0.1, 0.2] }
seeds: 1..6
peers: $peers
steps: $steps
space: { kind: continuous, width: $side, height: $side }
behaviour: ./boids.ts
settings: { match: $match }
metrics: { alignment: { type: number, label: mean cosine of the angle between neighbours' directions } }
