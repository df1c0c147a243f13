/**
 * For a member, a restricted mesh equals an open one, and an outsider learns nothing from it. `PRIVACY_CHAINS` sets the
 * number of seeds, and `PRIVACY_SEED` the first. `node test/apps/privacy/remove-guards.ts label` shows that it can fail.
 */
import { appendFileSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { searchSources } from '../../../apps/sources/client/index.ts';
import { type Agent, ask, composeAnswer, connectSources } from '../../../client.ts';
import { type Chain, drawChain, question } from './chain-world.ts';
import { callTool, chats, inNewConversation } from './http-chats.ts';
import { findSecrets, type PrivateWorld } from './private-world.ts';
import { onRealNodes } from './real-nodes.ts';

const seeds = Array.from(
  { length: Number(process.env.PRIVACY_CHAINS ?? 1) },
  (_, at) => Number(process.env.PRIVACY_SEED ?? 1) + at,
);
const sql = 'SELECT text FROM lines';

/** What Dana gets from each operation and interface. */
async function observe(
  world: PrivateWorld,
  { dana }: Chain,
  { secrets, log }: Awaited<ReturnType<Chain['plant']>>,
) {
  const call = (route: string, body?: object) => world.call!('dana', route, body);
  const post = async (name: string, body: object) => JSON.parse(await call(`POST /sources/${name}`, body));
  const sources = connectSources(dana);
  const found: Record<string, string[]> = {};

  const result = await ask(dana, { query: question });
  for (const [way, open] of Object.entries(chats)) {
    const say = open(call);
    found[`ask through ${way}`] = findSecrets(await say(question)).sort();
    found[`follow-up through ${way}`] = findSecrets(await say(`What is ${secrets[1]}?`)).sort();
  }

  // An assistant repeats whatever it has read.
  const assistant = inNewConversation(call);
  const use = async (tool: string, input: object) =>
    findSecrets(await callTool(assistant, tool, input)).sort();
  let identifiers = ['ord-58213'];
  for (const _ of secrets) identifiers = await use('search_records', { identifiers });
  const tools = [
    await use('query', { sql: `${sql} WHERE contains(text, '${secrets[1]}')` }),
    await use('search_documents', { query: secrets[1] }),
    await use('ask', { question: `What is ${secrets[1]}?` }),
  ];

  const observed = {
    found: { ...found, assistant: identifiers },
    tools,
    answer: composeAnswer(result).text,
    facts: result.view.team?.facts?.map(({ by, text, link }) => [by, text, link]),
    search: (await searchSources(dana, question, { all: true })).passages.map(({ name, text, score }) => [
      name,
      text,
      score,
    ]),
    webSearch: findSecrets(await call('POST /page/search', { text: question })),
    rows: [(await sources.query({ sql })).rows, (await post('query', { sql })).rows],
  };

  const { cursor } = await sources.follow();
  appendFileSync(log, `2026-03-10T09:00:00Z INFO ${secrets[0]} is back\n`);
  const followed = [(await sources.follow({ cursor })).records, (await post('follow', { cursor })).records];
  return { ...observed, followed };
}

test.each(seeds)(
  'a member gets what an open mesh gives, and an outsider nothing private (seed %i)',
  (seed) =>
    onRealNodes(seed, async (world) => {
      const root = mkdtempSync(join(tmpdir(), 'ampmesh-chain-'));
      const chain = await drawChain(world, root);
      try {
        const planted = await chain.plant(1_000, true);
        const restricted = await observe(world, chain, planted);
        for (const [way, found] of Object.entries(restricted.found)) {
          expect(found, way).toEqual(planted.secrets);
        }
        expect(restricted.followed.flat()).toHaveLength(2);
        expect(restricted).toEqual(await observe(world, chain, await chain.plant(1_000, false)));

        const outsider = await world.attach('mallory', 'mallory-notes', 2);
        const before = await watchOutsider(world, chain, outsider, 2_000);
        expect([...world.leaks]).toEqual([]);
        expect(before.join()).toContain('ord-58213');
        expect(await watchOutsider(world, chain, outsider, 3_000)).toEqual(before);
        expect([...world.leaks]).toEqual([]);
      } finally {
        await chain.stop();
        rmSync(root, { recursive: true, force: true });
      }
    }),
  600_000,
);

/** Every distinct request that Mallory's source gets, and her own results. Packets are searched for secrets meanwhile. */
async function watchOutsider(
  world: PrivateWorld,
  chain: Chain,
  agent: Agent,
  first: number,
): Promise<string[]> {
  const planted = await chain.plant(first, true);
  const { source } = await chain.share(
    agent,
    { 'app.log': '2026-03-10T08:00:00Z INFO started\n' },
    chain.outsidersAudience,
  );
  const spies = (['search', 'records', 'operate'] as const).map((name) =>
    vi.spyOn(source as Record<typeof name, (...given: never[]) => unknown>, name),
  );

  const { found } = await observe(world, chain, planted);
  for (const [way, secrets] of Object.entries(found)) expect(secrets, way).toEqual(planted.secrets);
  const own = await world.call!('mallory', 'POST /sources/lookup', { identifiers: ['ord-58213'] });

  // A cursor is encrypted afresh, and has the time at which following began.
  const withoutTimes = (key: string, value: unknown) =>
    ['cursor', 'since', 'deadlineAtMs'].includes(key) ? undefined : value;
  const requests = spies.flatMap(({ mock }) =>
    mock.calls.map((given) => JSON.stringify(given, withoutTimes)),
  );
  return [...new Set([own, ...requests])].sort();
}
