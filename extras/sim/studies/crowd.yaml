name: crowd
question: What share of the messages for one request does the busiest of many LLM agents handle?
model: peers
parameters: { size: 1000, peers: 100 }
labels: { size: agents }
sweep: { size: [30, 100, 300, 1000] }
seeds: 1
peers: $peers
network: { latency: { kind: uniform, minMs: 10, maxMs: 150 } }
teamSize: $size
agents: [{ file: ./voter.yaml }]
cases: ../../../examples/eval/simple.yaml
answers: ./crowd.answers.jsonl
ask: { limit: 1, append: Answer in one short sentence. }
phases: { bootMs: 2000, runMs: 600000, settleMs: 0 }
metrics: [busiestShare, messages, accuracy, calls]
