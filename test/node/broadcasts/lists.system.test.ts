/** Searches and lists that are longer than one reply, in virtual time. */
import { expect, test } from 'vitest';
import { discoverAll, sleep } from '../../../client/connection/index.ts';
import { offerForAsks } from '../../../client/work/index.ts';
import {
  type Agent,
  connectAgent,
  createAgentKey,
  defineAgent,
  defineSkill,
  findAgents,
  formCoalition,
} from '../../../client.ts';
import { addressOfPlace } from '../../../sim/programs/virtual-network.ts';
import { withCountedMesh } from './count-bytes.ts';

const text = 'Surveys a field for weeds';
const survey = defineSkill({ name: 'survey', description: text });

async function attach(node: number, name: string, capabilities: Agent['capabilities']): Promise<Agent> {
  return connectAgent({ nodes: [addressOfPlace(node)], name, key: await createAgentKey(), capabilities });
}

test('a coalition finds the one free agent among 250, even if it ranks last', async () => {
  let free = '';
  const drones = Array.from({ length: 250 }, (_, at) =>
    defineAgent({
      name: `drone${at}`,
      skills: [survey.handle(() => 'ok')],
      onBid: (_, self) => (self.name === free ? 0.6 : undefined),
    }),
  );
  await withCountedMesh(drones, async ({ user }) => {
    const findLast = async () => (await user.find(text, { count: 250 })).at(-1)!;
    free = (await findLast()).name;
    const { workers } = await user.formCoalition({ goal: text, parts: { a: survey.with('a') } });
    expect(workers.a).toBe(free);

    const last = await findLast();
    free = last.name;
    const { results } = await (await formCoalition(user.agent, { goal: text, skills: [text] })).ended;
    expect(results.get(text)?.from).toBe(last.did);

    const parts = Object.fromEntries(Array.from({ length: 1_001 }, (_, at) => [`p${at}`, survey.with('a')]));
    await expect(user.formCoalition({ goal: text, parts })).rejects.toThrow('at most 1000 `parts`');
  });
});

test('1,010 agents are listed, found, reached by capability, and named if they do not offer', () =>
  withCountedMesh(
    [],
    async ({ user, countBytes }) => {
      const count = 1_010;
      const reached = new Set<Agent>();
      for (let at = 0; at < count; at++) {
        const agent = await attach(at % 2, `a${at}`, [{ text }]);
        agent.on('message', ({ type }) => type === 'question' && reached.add(agent));
        if (at < 150) offerForAsks(agent);
      }
      await sleep(5_000);

      expect(await user.agent.listAgents()).toHaveLength(count + 1);
      expect(await user.agent.askNode({ type: 'query', what: 'agents', limit: 100 })).toMatchObject({
        complete: false,
        explain: { knowsAll: false },
      });
      expect((await findAgents(user.agent, text)).filter(({ name }) => name.startsWith('a'))).toHaveLength(
        count,
      );

      const bytes = await countBytes(async () => {
        const offers = await user.broadcast(text);
        expect([offers.length, offers.missing?.length]).toEqual([150, count - 150]);
      });
      expect(bytes / count).toBeLessThan(4_000);

      await user.agent.send({ type: 'question', to: { capability: text, count: 'all' }, content: 'Ready?' });
      await sleep(5_000);
      expect(reached.size).toBe(count);
    },
    2,
  ));

test('a search that the node shares among receivers shows a private capability only to its audience', () =>
  withCountedMesh(
    [],
    async ({ user }) => {
      const friend = await attach(0, 'friend', []);
      const stranger = await attach(0, 'stranger', []);
      const secret = await attach(0, 'secret', [{ text, audience: [friend.did] }]);
      const rival = { broadcast: await user.agent.broadcast(text), from: user.agent.did };

      for (const [agent, expected] of [
        [friend, [secret.did]],
        [stranger, []],
      ] as const) {
        for (const terms of [{ among: [agent.did], rival }, { among: [secret.did] }, {}]) {
          const [found] = await discoverAll(agent, [text], terms);
          expect(found!.hits.map((hit) => hit.agent)).toEqual(expected);
        }
      }
    },
    1,
  ));

test("a skill's exact name finds all that have it, whatever their descriptions", () => {
  const workers = ['Shows diagnostics', 'Bakes bread'].map((description, at) =>
    defineAgent({ name: `w${at}`, skills: [defineSkill({ name: 'zq', description }).handle(() => 'ok')] }),
  );
  return withCountedMesh(
    workers,
    async ({ user }) => {
      expect(await findAgents(user.agent, '?', { tags: ['skill:zq'] })).toHaveLength(2);
      expect(await user.call(defineSkill({ name: 'zq', description: 'x' }), 'now')).toBe('ok');
      expect(await user.call('zq', 'now')).toBe('ok');
    },
    2,
  );
});
