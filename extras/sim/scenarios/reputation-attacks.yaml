name: reputation-attacks
question: What share of bad uploads lets malicious peers do the most harm, when reputation starts from a few trusted peers?
source: Kamvar, Schlosser and Garcia-Molina 2003, section 7 (set-up); the numbers of files are our own assumptions
model: trust
parameters:
  lieShare: 0.5
  usesTrust: true
  baitShare: 0.2
  returnShare: 0.5
sweep:
  lieShare: 0..1 step 0.1
  usesTrust: [true, false]
seeds: 1..5
good: 53
trusted: 3
bad: 20
lieShare: $lieShare
baitShare: $baitShare
usesTrust: $usesTrust
returnShare: $returnShare
metrics: [spoiled, fromBad]
