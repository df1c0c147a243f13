name: traces-limits
question: Do traces still help if they last too long, fade too fast or arrive late, or if agents crash?
extends: ./traces-ablation.yaml
sweep:
  agents: [10]
  traces: ['on', 'off']
  halfLifeMs: [2000, 30000, 600000]
  latencyMs: [50, 5000]
  deathShare: [0, 0.3]
seeds: 1..10
