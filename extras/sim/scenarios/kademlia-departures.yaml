name: kademlia-departures
question: What do lookups cost after many peers have left without notice?
extends: ./kademlia-hops.yaml
parameters:
  peers: 1000
  departed: 0
sweep:
  peers: [1000]
  departed: [0, 0.1, 0.3, 0.5]
bucketSize: 20
departedShare: $departed
metrics: [success, recall, requests, timeouts, durationMs]
thresholds:
  - { metric: recall, statistic: mean, atLeast: 0.8 }
