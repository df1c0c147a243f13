/** One turn of the AI SDK with a tool, in each of the three APIs. */
import { createAnthropic } from '@ai-sdk/anthropic';
import { createOpenAI } from '@ai-sdk/openai';
import { generateText, stepCountIs, streamText } from 'ai';
import * as z from 'zod';
import type { Self } from '../../../index.ts';

export const apis = (['chat', 'responses', 'messages'] as const).flatMap((api) =>
  [true, false].map((isStreamed) => ({ api, isStreamed })),
);

/** It calls the tool, and then answers with its result. */
export const script = ({ prompt }: { readonly prompt: string }) =>
  prompt.startsWith('dry')
    ? { text: `It is ${prompt}.`, tokens: 20 }
    : { toolCalls: [{ name: 'look', input: { city: 'Rome' } }], tokens: 10 };

export async function askWithTool(self: Self, { api, isStreamed }: (typeof apis)[number], prompt: string) {
  const client = self.modelClient();
  const openAi = createOpenAI(client);
  const model = {
    chat: openAi.chat('m'),
    responses: openAi.responses('m'),
    messages: createAnthropic(client)('m'),
  }[api];
  const look = {
    inputSchema: z.object({ city: z.string() }),
    execute: ({ city }: { city: string }) => `dry in ${city}`,
  };
  const init = {
    model,
    system: 'Be brief.',
    prompt,
    tools: { look },
    stopWhen: stepCountIs(3),
    maxOutputTokens: 9,
  };
  return isStreamed ? streamText(init).text : (await generateText(init)).text;
}
