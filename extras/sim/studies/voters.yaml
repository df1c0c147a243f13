name: voters
question: Does a vote of three LLM agents still give the right answer when some of them lie?
model: peers
parameters: { size: 3, lying: 0, loss: 0 }
labels: { lying: members that lie }
sweep: { lying: [0, 1, 2] }
seeds: 1
peers: 4
network: { latency: { kind: uniform, minMs: 10, maxMs: 150 }, lossShare: $loss }
teamSize: $size
agents:
  - { file: ./voter.yaml }
  - { file: ./voter.yaml, count: $lying, says: The answer is Atlantis. }
cases: ../../../examples/eval/simple.yaml
answers: ./voters.answers.jsonl
ask: { vote: $size, limit: 20, append: Answer in one short sentence. }
phases: { bootMs: 1000, runMs: 3600000, settleMs: 0 }
