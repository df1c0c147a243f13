can: Answers questions of general knowledge
model: { url: http://127.0.0.1:11434/v1, name: qwen3, temperature: 0, maxTokens: 200 }
