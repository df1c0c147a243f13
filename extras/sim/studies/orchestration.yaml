name: orchestration
question: Do workers that share a queue and their notes finish sooner than under an orchestrator?
source: The design follows DeLM (Mao and Mirhoseini 2026, arXiv 2606.10662). The formulas are this model's own.
model: peers
parameters: { design: queue, workers: 4, workMs: 10000, loss: 0, waits: true }
sweep: { workers: [2, 4, 8, 16], design: [queue, orchestrator] }
seeds: 1..6
peers: 4
network: { latency: { kind: uniform, minMs: 10, maxMs: 150 }, lossShare: $loss }
program: ./orchestration.ts
settings: { design: $design, workers: $workers, workMs: $workMs, waits: $waits }
phases: { bootMs: 1000, runMs: 3600000, settleMs: 0 }
until: finishedMs
metrics:
  seconds: seconds until all chains are done
  missedShare: { type: number, label: share of subtasks that lacked their predecessor's note }
plots: [{ x: workers, y: seconds, theory: idealSeconds }]
thresholds: [{ metric: missedShare, statistic: max, atMost: 0 }]
