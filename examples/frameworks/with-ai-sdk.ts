// The AI SDK
import { createOpenAICompatible } from '@ai-sdk/openai-compatible';
import { streamText } from 'ai';
import { defineAgent, defineSkill } from 'ampmesh';

const advise = defineSkill({ name: 'advise', description: 'Gives travel advice' });

const answer = advise.handle(async (prompt, self) => {
  const client = self.modelClient({ show: true });
  const model = createOpenAICompatible({ name: 'mesh', ...client })('qwen3');
  return streamText({ model, prompt }).text;
});

export const adviser = defineAgent({ name: 'adviser', skills: [answer] });
