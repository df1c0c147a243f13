name: gossip-loss
question: How much packet loss can gossipsub repair with IHAVE and IWANT before messages are lost?
extends: ./gossip-propagation.yaml
parameters:
  peers: 300
  loss: 0
sweep:
  peers: [300]
  loss: 0..0.5 step 0.1
network:
  lossShare: $loss
metrics: [reach, delayP50Ms, delayP99Ms, fetchedShare, sendsPerDelivery]
thresholds:
  - { metric: reach, statistic: min, atLeast: 0.95 }
