name: kademlia-malicious
question: What share of the peers must collude before lookups miss the closest peers?
extends: ./kademlia-hops.yaml
parameters:
  peers: 1000
  malicious: 0
sweep:
  peers: [1000]
  malicious: 0..0.8 step 0.2
bucketSize: 20
maliciousShare: $malicious
metrics: [success, recall, requests, hops]
thresholds:
  - { metric: recall, statistic: mean, atLeast: 0.5 }
