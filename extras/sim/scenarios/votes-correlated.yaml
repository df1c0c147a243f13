name: votes-correlated
question: How accurate is a majority vote when voters tend to make the same mistakes?
source: Condorcet 1785; Ladha 1992
model: votes
parameters:
  voters: 101
  correlation: 0
  competence: 0.6
  rule: majority
sweep:
  voters: [3, 11, 31, 101]
  correlation: 0..0.6 step 0.2
seeds: 1..10
voters: $voters
options: 2
competence: $competence
correlation: $correlation
elections: 200
rule: $rule
metrics: [right, wrong, undecided]
thresholds:
  - { metric: right, statistic: mean, atLeast: 0.55 }
