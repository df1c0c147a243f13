name: healing
question: Do the on-call agents repair a fault better than one supervisor with a standby?
model: peers
parameters: { design: mesh, hosts: 10, liars: 0, crashShare: 0, splitAtMs: 500000, healAtMs: 540000, queryMs: 15000 }
sweep:
  design: [mesh, supervisor, no-traces, no-bids, no-checks, no-vote, no-recall]
  liars: [0, 1]
seeds: 1..8
peers: $hosts
network: { latency: { kind: uniform, minMs: 2, maxMs: 20 } }
connections: { hiddenShare: 0 }
program: ./healing.ts
settings: { design: $design, liars: $liars, queryMs: $queryMs }
# The first fault begins 15 s after the start. By default, the run ends before the partition.
faults: [{ kind: islands, count: 2, fromMs: $splitAtMs, untilMs: $healAtMs }]
churn:
  share: $crashShare
  session: { kind: lognormal, medianMs: 15500, sigma: 0.1 }
  absence: { kind: constant, ms: 600000 }
phases: { bootMs: 1000, runMs: 400000, settleMs: 0 }
until: { metric: done, atLeast: 1 }
metrics:
  repairSeconds: time to repair, s (120 if it was not repaired)
  repeatSeconds: the same when the fault returns
  repaired: share of the first faults that were repaired
  wrongRemedies: remedies that did not fit the fault
  repeatedRemedies: right remedies after the fault had ended
  pages: calls for a person
  packetsPerNodeSecond: messages that a host sends in a second
