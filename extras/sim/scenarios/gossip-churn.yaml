name: gossip-churn
question: What share of the peers does a message reach while peers leave and return?
extends: ./gossip-propagation.yaml
parameters:
  peers: 500
  churning: 0.5
  sessionMs: 10000
sweep:
  peers: [500]
  sessionMs: [60000, 20000, 5000, 2000]
churn:
  share: $churning
  session: { kind: weibull, scaleMs: $sessionMs, shape: 0.6 }
  absence: { kind: exponential, meanMs: 5000 }
metrics: [reach, delayP50Ms, delayP99Ms, sendsPerDelivery, meshDegree]
thresholds:
  - { metric: reach, statistic: min, atLeast: 0.5 }
