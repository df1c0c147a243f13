name: double-bridge-steps
question: Does an ant colony settle on one of two equally long paths?
source: Deneubourg, Aron, Goss and Pasteels 1990
model: peers
parameters: { peers: 50, exponent: 2, steps: 60 }
labels: { exponent: exponent of the choice rule }
sweep: { exponent: [1, 2] }
seeds: 1..30
peers: $peers
steps: $steps
space: { kind: grid, width: 2, height: 1 }
# A half-life of ten steps.
fields: { trail: { decay: 0.067 } }
behaviour: ./double-bridge-steps.ts
settings: { exponent: $exponent }
metrics: { majority: share of ants on the busier branch, left: share of ants on the left branch }
plots: [{ y: left }]
