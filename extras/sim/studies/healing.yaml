name: healing
question: Do the on-call agents repair a fault better than one supervisor with standbys?
model: peers
parameters: { design: mesh, hosts: 10, liars: 0, crashShare: 0, freezeShare: 0, splitAtMs: 500000, healAtMs: 540000, queryMs: 15000 }
sweep:
  design: [mesh, supervisor, no-traces, no-bids, no-checks, no-vote, no-recall]
  liars: [0, 1]
seeds: 1..8
peers: $hosts
network: { latency: { kind: uniform, minMs: 2, maxMs: 20 } }
connections: { hiddenShare: 0 }
program: ./healing.ts
settings: { design: $design, liars: $liars, queryMs: $queryMs }
# The service breaks between 13 and 18 s after the start. By default, the run ends before the partition.
faults:
  - { kind: islands, count: 2, fromMs: $splitAtMs, untilMs: $healAtMs }
  - { kind: crash, peerShare: $crashShare, fromMs: 15500 }
  - { kind: freeze, peerShare: $freezeShare, fromMs: 15500 }
phases: { bootMs: 1000, runMs: 400000, settleMs: 0 }
until: { metric: done, atLeast: 1 }
metrics:
  repairSeconds: time to repair, s (120 if it was not repaired)
  repeatSeconds: the same when the fault returns
  repaired: share of the first faults that were repaired
  wrongRemedies: remedies that did not fit the fault
  repeatedRemedies: right remedies after the fault had ended
  pages: calls for a person
  unpaged: faults that were neither repaired nor reported to a person
  packetsPerNodeSecond: messages that a host sends in a second
