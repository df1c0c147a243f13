name: mechanisms
question: What do bidding, reputation, traces, the graph and votes contribute, with churn and 20 % liars?
model: peers
parameters: { peers: 100, questions: 60, rated: 0.8, eachLie: 0.05, churn: 0.2 }
seeds: 1..6
peers: $peers
teamSize: $peers
# Idle nodes cost CPU time too, so links and calls are fast, and sessions short.
network: { latency: { kind: uniform, minMs: 2, maxMs: 10 } }
churn: { share: $churn, session: { kind: exponential, meanMs: 40000 }, absence: { kind: exponential, meanMs: 10000 } }
agents:
  - { name: strong, share: 0.2, accuracy: 0.5, expertise: 0.9, correlation: 0.2, failover: false }
  - { name: weak, accuracy: 0.3, expertise: 0.6, correlation: 0.2, failover: false }
  - { name: wrong, lies: wrong, share: $eachLie, expertise: 0.9, failover: false }
  - { name: colluder, lies: collude, share: $eachLie, expertise: 0.9, failover: false }
  - { name: sleeper, lies: sleeper, share: $eachLie, accuracy: 0.5, expertise: 0.9, failover: false }
  - { name: boaster, lies: boast, share: $eachLie, failover: false }
cases: { count: $questions, subjects: 4 }
# A vote never uses the graph's shared answers, so half of the questions go without one.
ask: { vote: auto, voteShare: 0.5, share: true, repeatShare: 0.25, rateShare: $rated, callMs: 20, pauseMs: 20, deadlineMs: 15000 }
metrics: [accuracy, calls, liarShare, recall, agreementMs, answeredShare]
