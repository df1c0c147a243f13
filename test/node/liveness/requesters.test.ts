/** Work ends or moves with its requester. */
import { beforeEach, expect, test, vi } from 'vitest';
import { defineAgent, defineSkill, openRuns, type RunningAgent } from '../../../client.ts';
import { testMesh } from '../../../testing/index.ts';
import { pause } from './scene.ts';

beforeEach(() => void vi.spyOn(console, 'warn').mockReturnValue());

const work = defineSkill({ name: 'work', description: 'Does the work' });
const read = defineSkill({ name: 'read', description: 'Reads a meter', readOnly: true });
const note = defineSkill({ name: 'note', description: 'Keeps a note', state: { name: 'notes' } });

const ways = {
  call: (boss: RunningAgent) => boss.call(work, '', { timeoutMs: 120_000 }),
  coalition: (boss: RunningAgent) =>
    boss.formCoalition({ goal: 'Work', parts: { one: work.with('') }, timeoutMs: 120_000 }),
};

/** Its handler takes 100 s, and notes when it is cancelled. */
function defineClerk() {
  const seen = { cancelledAt: undefined as number | undefined, count: 0 };
  const handler = work.handle(async (_text, _self, { signal }) => {
    seen.count += 1;
    signal.addEventListener('abort', () => (seen.cancelledAt ??= Date.now()));
    await pause(100_000);
    return 'done';
  });
  return { seen, clerk: defineAgent({ name: 'clerk', skills: [handler] }) };
}

test.each(Object.entries(ways))('a %s ends 30 s after the machine of its requester is lost', (_, begin) =>
  testMesh({ nodes: 3 }, async (mesh) => {
    const { seen, clerk } = defineClerk();
    await mesh.startOn(1, clerk);
    const [boss] = await mesh.startOn(2, defineAgent({ name: 'boss' }));
    void Promise.allSettled([begin(boss)]);
    await mesh.sleep(3_000);

    const crashedAt = Date.now();
    await mesh.crash(2);
    await mesh.sleep(60_000);
    expect(seen.cancelledAt! - crashedAt).toBeGreaterThanOrEqual(30_000);
    expect(seen.cancelledAt! - crashedAt).toBeLessThanOrEqual(36_000);
  }),
);

test('a call survives a stall of 25 s of its caller, and a move away from a lost node', () =>
  testMesh({ nodes: 3 }, async (mesh) => {
    const { seen, clerk } = defineClerk();
    await mesh.startOn(1, clerk);
    const [boss] = await mesh.startOn(2, defineAgent({ name: 'boss' }));
    const calling = ways.call(boss);
    await mesh.sleep(3_000);

    await Promise.all([mesh.freeze(2), pause(25_000).then(() => mesh.thaw(2))]);
    await mesh.kill(2);
    expect(await calling).toBe('done');
    expect(seen).toEqual({ cancelledAt: undefined, count: 1 });
  }));

test('the call of a stored batch continues while every runner is cut off for a minute', () =>
  testMesh({ nodes: 4, timeLimitMs: 900_000 }, async (mesh) => {
    const { seen, clerk } = defineClerk();
    await mesh.user.agent.askNode({ type: 'queue', do: 'keepers' });
    await mesh.startOn(3, clerk);
    const runs = openRuns(mesh.user.agent, { timeoutMs: Infinity });
    const id = await runs.startBatch(work, ['a']);
    await mesh.until(() => seen.count > 0);

    const cutAt = Date.now();
    await mesh.cut([3], [0, 1, 2]);
    await mesh.sleep(60_000);
    expect(Date.now() - cutAt).toBeLessThan(100_000);
    expect(seen).toEqual({ cancelledAt: undefined, count: 1 });

    await mesh.heal();
    await runs.follow(id);
    expect(seen.count).toBe(1);
  }));

test('a part that its requester cancels does not count against its worker', () =>
  testMesh({ nodes: 2 }, async (mesh) => {
    const defineBidder = (name: string, confidence: number) =>
      defineAgent({
        name,
        onBid: () => confidence,
        skills: [read.handle((text) => pause(text === 'long' ? 50_000 : 200).then(() => name))],
      });
    await mesh.start(defineBidder('best', 0.9), defineBidder('second', 0.5));
    const form = (text: string, signal?: AbortSignal) =>
      mesh.user.formCoalition({ goal: 'Read', parts: { one: read.with(text) }, ...(signal && { signal }) });

    for (let count = 0; count < 3; count++) await form('short');
    await expect(form('long', AbortSignal.timeout(8_000))).rejects.toMatchObject({ name: 'TimeoutError' });
    await mesh.sleep(2_000);
    expect((await form('short')).results.one).toBe('best');
  }));

test.each([
  { rule: 'majority', hasSpace: false, returns: true },
  { rule: 'majority', hasSpace: false, returns: false },
  { rule: 'unanimity', hasSpace: true, returns: true },
  { rule: 'unanimity', hasSpace: true, returns: false },
  { rule: 'byzantine', hasSpace: false, returns: false },
] as const)('a vote outlives the node of its requester: %o', ({ rule, hasSpace, returns }) =>
  testMesh({ nodes: 4 }, async (mesh) => {
    const asked: string[] = [];
    const defineVoter = (name: string) =>
      defineAgent({
        name,
        ...(hasSpace && { onMessage: () => undefined }),
        async onBallot() {
          asked.push(name);
          await pause(15_000);
          return 'keep';
        },
      });
    const voters = ['ada', 'bo', 'cy', 'chair'];
    for (const [node, name] of voters.slice(0, 3).entries()) await mesh.startOn(node, defineVoter(name));
    const [chair] = await mesh.startOn(3, defineVoter('chair'));

    const voting = chair.decide({ question: 'Keep it?', options: ['keep', 'revert'], voters, rule });
    await mesh.sleep(1_000);
    await mesh.kill(3);
    if (returns) await mesh.restart(3);

    expect((await voting).outcome).toBe('keep');
    expect(asked).toEqual([...new Set(asked)]);
  }),
);

test.each(['freeze', 'cut'] as const)(
  'after a %s, a replica starts no step of a call that has ended',
  (fault) =>
    testMesh({ nodes: 4 }, async (mesh) => {
      const addresses = new Map<string, string>();
      const handler = note.handle(async (town, self, { key }) => {
        await self.step('write', () => void addresses.set(key!, town));
        return town;
      });
      await mesh.deploy(defineAgent({ name: 'clerk', skills: [handler] }), {});
      await mesh.user.call(note, 'Bern', { key: 'first' });
      await mesh.sleep(5_000);

      const keepers = (await mesh.user.agent.askNode({ type: 'queue', do: 'keepers' })).items as {
        name: string;
      }[];
      const node = [0, 1, 2, 3].find((at) => !keepers.some(({ name }) => name === `n${at}`))!;
      const others = [0, 1, 2, 3].filter((at) => at !== node);
      const [caller] = await mesh.startOn(others[0]!, defineAgent({ name: 'caller' }));
      await caller.call(note, 'Bern', { key: 'first' });

      const begun = fault === 'freeze' ? mesh.freeze(node) : mesh.cut([node], others);
      await pause(300);
      const calls = [...'abcdefgh'].map(async (key) => {
        for (const town of ['Oslo', 'Bern']) await caller.call(note, town, { key });
      });
      const ended = pause(8_000).then(() => (fault === 'freeze' ? mesh.thaw(node) : mesh.heal()));
      await Promise.all([begun, ...calls, ended]);
      await mesh.sleep(5_000);
      expect([...addresses.values()]).toEqual(Array(9).fill('Bern'));
    }),
);

test.each([
  { fault: 'kill', repair: 'restart', ms: 1_000 },
  { fault: 'freeze', repair: 'thaw', ms: 18_000 },
] as const)('methods that begin after a $fault of the only node wait for it', ({ fault, repair, ms }) =>
  testMesh({ nodes: 1 }, async (mesh) => {
    const skills = [read, note].map((skill) => skill.handle((text) => text));
    await mesh.start(defineAgent({ name: 'clerk', skills: skills as never, onBallot: () => 'yes' }));
    const { user } = mesh;

    const away = Promise.all([mesh[fault](0), pause(ms).then(() => mesh[repair](0))]);
    await pause(500);
    const ends = await Promise.allSettled([
      user.agent.listAgents(),
      user.agent.discover('Reads a meter'),
      user.call(read, 'a'),
      user.call(note, 'a', { key: 'k' }),
      user.find('Reads a meter'),
      user.formCoalition({ goal: 'Read', parts: { one: read.with('a') } }),
      user.decide({ question: 'Go?', options: ['yes', 'no'], voters: ['clerk'] }),
      user.graph.get('door', 'colour'),
      user.traces.deposit('a/b'),
      user.traces.sense('a/'),
      openRuns(user.agent).startBatch(read, ['a']),
    ]);
    await away;
    expect(ends.filter(({ status }) => status === 'rejected')).toEqual([]);
  }),
);
