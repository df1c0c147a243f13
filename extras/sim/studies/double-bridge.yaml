name: double-bridge
question: Does an ant colony settle on one of two equally long paths?
source: Deneubourg, Aron, Goss and Pasteels 1990
model: peers
parameters: { peers: 50, mode: light, exponent: 2, runMs: 60000 }
labels: { exponent: exponent of the choice rule }
sweep: { exponent: [1, 2] }
seeds: 1..30
mode: $mode
peers: $peers
network: { latency: { kind: uniform, minMs: 10, maxMs: 50 } }
behaviour: ./double-bridge.ts
settings: { exponent: $exponent }
phases: { bootMs: 500, runMs: $runMs, settleMs: 0 }
metrics: { majority: share of ants on the busier branch, left: share of ants on the left branch }
plots: [{ y: left }]
