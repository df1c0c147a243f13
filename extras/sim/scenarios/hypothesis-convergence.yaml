name: hypothesis-convergence
question: In a group of 3 to 50 agents, how long does it take until a majority sees a hypothesis as a fact?
source: a benchmark set-up of multi-agent frameworks (10 epochs, 5 to 100 ms of thinking, payloads of up to 10 KB); the mechanism is that of ampmesh
model: hypothesis
parameters:
  agents: 10
  supportShare: 0.9
  lossShare: 0
sweep:
  agents: [3, 5, 10, 20, 50]
  lossShare: [0, 0.05]
seeds: 1..5
agents: $agents
network:
  latency: { kind: uniform, minMs: 5, maxMs: 60 }
  lossShare: $lossShare
epochs: 10
thinkMinMs: 5
thinkMaxMs: 100
payloadBytesMax: 10240
supportShare: $supportShare
epochMs: 5000
metrics: [medianMs, p95Ms, failedEpochs, bytesPerEpoch, packetsPerEpoch]
thresholds:
  - { metric: failedEpochs, statistic: mean, atMost: 1 }
  - { metric: p95Ms, statistic: mean, atMost: 3000 }
