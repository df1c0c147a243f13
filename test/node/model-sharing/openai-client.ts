/** Prints what the official client gets from the server in OPENAI_BASE_URL. `openai_client.py` makes the same calls. */
import OpenAI from 'openai';

const client = new OpenAI({ maxRetries: 0 });
const ask = (model: string, content: string) => ({
  model,
  messages: [{ role: 'user' as const, content }],
  temperature: 0,
  max_tokens: 40,
});
const schema = { type: 'object', properties: { city: { type: 'string' } }, required: ['city'] };

const stream = await client.chat.completions.create({
  ...ask('smollm2', 'Name three rivers.'),
  stream: true,
});
const pieces = (await Array.fromAsync(stream)).map(({ choices }) => choices[0]!.delta.content ?? '');
const called = await client.chat.completions.create({
  ...ask('smollm2-tools', 'What is the weather in Paris?'),
  tools: [{ type: 'function', function: { name: 'get_weather', parameters: schema } }],
});
const call = called.choices[0]!.message.tool_calls![0]!;
const formed = await client.chat.completions.create({
  ...ask('smollm2', 'What is the capital of France? Answer in JSON.'),
  response_format: { type: 'json_schema', json_schema: { name: 'capital', schema } },
});
const embedded = await client.embeddings.create({ model: 'vectors', input: 'tea' });
const response = await client.responses.create({
  model: 'smollm2',
  input: 'Say hello.',
  temperature: 0,
  max_output_tokens: 16,
});
console.log(
  JSON.stringify({
    pieces,
    call: call.type === 'function' && [call.function.name, JSON.parse(call.function.arguments)],
    formed: JSON.parse(formed.choices[0]!.message.content!),
    vector: embedded.data[0]!.embedding,
    response: response.output_text,
  }),
);
