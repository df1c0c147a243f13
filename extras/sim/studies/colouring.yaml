name: colouring
question: Can LLM agents colour a graph by talking to their neighbours?
model: peers
parameters: { peers: 8, graph: small-world, url: http://127.0.0.1:11434/v1, llm: qwen3 }
seeds: 1..10
peers: $peers
topology: { kind: $graph, degree: 4, rewiredShare: 0.4 }
steps: 5
activation: simultaneous
behaviour: ./colouring.ts
languageModels: { default: { url: $url, name: $llm, temperature: 1, callsMax: 100000 } }
metrics: { proper: share of agents whose group differs from all their neighbours' groups }
