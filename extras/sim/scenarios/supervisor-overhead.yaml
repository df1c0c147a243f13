name: supervisor-overhead
question: How much longer does a job with 2 to 32 workers take when all messages pass through a supervisor?
extends: ./ladder-app.yaml
parameters:
  arm: supervisor
sweep:
  agents: [3, 5, 9, 17, 33]
  arm: [supervisor]
  handleMs: [250, 1000, 2500]
seeds: 1..10
modules: 6
metrics: [hubOverhead, makespanMs, messages, costOverWork]
