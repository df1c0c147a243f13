/** The page on which the web UI opens in a mesh without shared folders. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Agent } from '../../client.ts';
import type { IntegrationHost } from '../../node/http/integrations.ts';
import type { PageViewer } from '../../server/web-api/person.ts';
import { chooseStartPage } from '../../server/web-api/start-page.ts';
import { nodesInProcess } from '../harness/nodes.ts';

const mesh = nodesInProcess();
let agent: Agent;

beforeAll(async () => {
  await mesh.start();
  agent = await mesh.attach(0, 'person');
});
afterAll(() => mesh.stop());

const inWords = { agent: 'ann', capability: 'main', audience: 'mesh' };
const typed = { ...inWords, capability: 'weigh', tags: ['tools', 'skill:weigh'] };

test.each<[string, string, { records?: object[]; chats?: object[]; models?: object[] }]>([
  ['nothing', 'timeline', {}],
  ['an earlier conversation', 'chat', { chats: [{}] }],
  ['a shared model', 'chat', { models: [{}] }],
  ['a defined agent with a description', 'timeline', { records: [typed, inWords] }],
  ['an LLM agent beside a defined one', 'chat', { records: [typed, { ...inWords, agent: 'bob' }] }],
  ['a person', 'timeline', { records: [{ ...inWords, tags: ['person'] }] }],
  ['an agent that only a space sees', 'timeline', { records: [{ ...inWords, audience: 'space' }] }],
])('with %s, the web UI opens on the %s', async (_, page, { records = [], chats = [], models = [] }) => {
  const index = { records: () => records.map((body) => ({ body })) };
  const host = { observability: { peer: { capabilities: { index } } }, models: { list: async () => models } };
  const viewer = { person: { chats: { list: () => chats }, agent: async () => agent } };

  expect(await chooseStartPage(host as unknown as IntegrationHost, viewer as unknown as PageViewer)).toEqual({
    page,
  });
});
