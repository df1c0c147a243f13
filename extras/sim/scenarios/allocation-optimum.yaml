name: allocation-optimum
question: How far from the optimum is awarding tasks one by one, and how much value is lost when agents inflate their bids?
source: Smith 1980 (contract net); Bertsekas 1988 (auction)
model: allocation
parameters:
  agents: 30
  method: auction
  boasters: 0
sweep:
  method: [auction, one-by-one, random]
  boasters: [0, 0.2, 0.4]
seeds: 1..10
agents: $agents
tasks: 15
method: $method
boasterShare: $boasters
metrics: [ofOptimum, awarded]
