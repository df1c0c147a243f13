name: agreement-byzantine
question: How many Byzantine members does BFT consensus tolerate, and which property fails first?
source: Dwork, Lynch and Stockmeyer 1988 (no consensus with a third or more Byzantine members); Buchman, Kwon and Milosevic 2018
model: agreement
parameters:
  members: 31
  byzantineShare: 0
  lossShare: 0.05
sweep:
  byzantineShare: 0..0.4 step 0.05
seeds: 1..10
members: $members
byzantineShare: $byzantineShare
lossShare: $lossShare
splitDelays: 60
timeoutDelays: 400
metrics: [safety, liveness, rounds, decidedAfterDelays, malicious, maliciousNamed, promiseKept]
thresholds:
  - { metric: promiseKept, statistic: min, atLeast: 1 }
