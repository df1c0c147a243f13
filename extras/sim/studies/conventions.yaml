name: conventions
question: How many committed players overturn a convention of LLM agents?
model: peers
parameters: { committed: 8, rounds: 30, url: http://127.0.0.1:11434/v1, llm: qwen3 }
seeds: 1..10
peers: 24
steps: $rounds
activation: sequential
behaviour: ./conventions.ts
settings: { committed: $committed }
languageModels: { default: { url: $url, name: $llm, temperature: 0.5, callsMax: 1000000 } }
metrics: [overturned]
