/** With the default retries of three client libraries, a job at `/v1` runs once. LangChain's retries take two minutes. */
import { createOpenAICompatible } from '@ai-sdk/openai-compatible';
import { ChatOpenAI } from '@langchain/openai';
import { generateText } from 'ai';
import OpenAI from 'openai';
import { beforeAll, expect, test } from 'vitest';
import { offerForAsks, serveWork } from '../../../client.ts';
import { useIntegrationMesh } from '../../harness/integration-mesh.ts';
import { until } from '../../harness/nodes.ts';

const { mesh } = useIntegrationMesh();
const runs: string[] = [];
const requests: string[] = [];
const countOf = (all: readonly string[], prompt: string) => all.filter((sent) => sent === prompt).length;

/** Counts the requests. The first one for a slow job ends as behind a proxy whose timeout is too short. */
const fetchFor =
  (prompt: string): typeof fetch =>
  async (url, init) => {
    requests.push(prompt);
    if (!prompt.startsWith('slow') || countOf(requests, prompt) > 1) return fetch(url, init);
    const stop = new AbortController();
    void until(() => runs.includes(prompt)).then(() => stop.abort());
    return fetch(url, { ...init, signal: stop.signal }).catch(
      () => new Response('Gateway timeout', { status: 504 }),
    );
  };

const access = () => ({ baseURL: `${mesh.nodes[0]!.httpUrl}/v1`, apiKey: mesh.nodes[0]!.agentToken });
const clients: Record<string, (prompt: string) => Promise<unknown>> = {
  async openai(content) {
    const client = new OpenAI({ ...access(), fetch: fetchFor(content) });
    return (await client.chat.completions.create({ model: 'clerk', messages: [{ role: 'user', content }] }))
      .choices[0]!.message.content;
  },
  async 'the AI SDK'(prompt) {
    const provider = createOpenAICompatible({ name: 'mesh', ...access(), fetch: fetchFor(prompt) });
    return (await generateText({ model: provider('clerk'), prompt })).text;
  },
  async LangChain(prompt) {
    const { baseURL, apiKey } = access();
    return (
      await new ChatOpenAI({
        model: 'clerk',
        apiKey,
        configuration: { baseURL, fetch: fetchFor(prompt) },
      }).invoke(prompt)
    ).content;
  },
};

beforeAll(async () => {
  const clerk = await mesh.attach(await mesh.start(), 'clerk', [{ text: 'Stamps passports' }]);
  offerForAsks(clerk);
  serveWork(clerk, {
    async work({ content }) {
      const prompt = String(content);
      runs.push(prompt);
      if (prompt.startsWith('failing')) throw new Error('out of ink');
      await until(() => countOf(requests, prompt) > 1);
      return 'Stamped';
    },
  });
}, 60_000);

test.concurrent.each(Object.keys(clients))('%s', { timeout: 240_000 }, async (name) => {
  const slow = `slow ${name}`;
  const failing = `failing ${name}`;
  expect(await clients[name]!(slow)).toBe('Stamped');
  await expect(clients[name]!(failing)).rejects.toThrow('out of ink');
  expect([countOf(runs, slow), countOf(runs, failing)]).toEqual([1, 1]);
  console.log(`${name}: ${countOf(requests, slow)} and ${countOf(requests, failing)} requests`);
});
