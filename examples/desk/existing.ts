/** An agent that the developer already has, in the AI SDK. It knows nothing of the mesh. */
import { createOpenAICompatible } from '@ai-sdk/openai-compatible';
import { type ModelMessage, stepCountIs, streamText, type ToolSet } from 'ai';

const system = `You are the concierge of a travel desk. If the traveller wants a trip, call the tool plan once with the whole wish.
Then tell the traveller its result in one sentence.`;

/** @param client the options of an OpenAI client */
export async function converse(
  messages: ModelMessage[],
  tools: ToolSet,
  client: { readonly baseURL: string },
) {
  const model = createOpenAICompatible({ name: 'desk', ...client })(process.env.MODEL ?? 'ampmesh:auto');
  return streamText({ model, system, messages, tools, stopWhen: stepCountIs(10) }).text;
}
