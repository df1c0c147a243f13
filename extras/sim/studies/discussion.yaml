name: discussion
question: Do simulated residents vote to close their old town to cars, and how many change their mind during the discussion?
model: peers
parameters: { url: http://127.0.0.1:11434/v1, model: qwen3, personas: 50, reads: 5 }
seeds: 1..3
peers: $personas
network: { latency: { kind: uniform, minMs: 10, maxMs: 150 } }
behaviour: ./discussion.ts
settings: { motion: Should the old town be closed to cars?, reads: $reads }
# This file has one row of settings for each agent.
population: ./personas.csv
# Any OpenAI-compatible server works. The responses are recorded in discussion.answers.jsonl.
languageModels: { persona: { url: $url, name: $model, answerMs: 2000, callsAtOnce: 8 } }
phases: { bootMs: 2000, runMs: 28000, settleMs: 2000 }
metrics:
  inFavour: share of personas in favour
  changes: personas that changed their mind
  passed: 1 when the vote was yes
