import { beforeEach, expect, test, vi } from 'vitest';
import {
  ask,
  callForProposals,
  composeAnswer,
  connectAgent,
  createAgentKey,
  defineAgent,
  getDone,
  type LivenessEvent,
  serveModel,
  watchLiveness,
} from '../../../client.ts';
import { testMesh } from '../../../testing/index.ts';
import { pause, skills } from './scene.ts';

beforeEach(() => void vi.spyOn(console, 'warn').mockReturnValue());

const worker = defineAgent({
  name: 'worker',
  onBallot: () => 'yes',
  skills: [skills.only.handle(() => 'open')],
});

async function time<Value>(work: Promise<Value>) {
  const startedAt = Date.now();
  const end = await work.then(
    (value) => ({ value, error: undefined }),
    (error) => ({ value: undefined, error }),
  );
  return { ...end, ms: Date.now() - startedAt };
}

test('a frozen machine is suspect after 2 s and lost after 20, and a false alarm doubles its time', () =>
  testMesh({ nodes: 2, roundTripMs: 2 }, async (mesh) => {
    const [{ did }] = await mesh.startOn(1, worker);
    const events: LivenessEvent[] = [];
    watchLiveness(
      mesh.user.agent,
      [did],
      (event) => event.verdict !== events.at(-1)?.verdict && events.push(event),
    );

    for (const frozenMs of [0, 20_000]) {
      await mesh.freeze(1);
      await mesh.sleep(frozenMs);
      await mesh.thaw(1);
    }
    expect(events.map(({ verdict, silentMs }) => `${verdict} ${Math.floor(silentMs / 1_000)}`)).toEqual([
      'alive 0',
      'suspect 2',
      'alive 0',
      'suspect 4',
      'lost 20',
      'alive 0',
    ]);
    expect(events[1]).toMatchObject({ machine: 'n1', isOnline: true });
  }));

test("a node's own pause accuses nobody", () =>
  testMesh({ nodes: 2 }, async (mesh) => {
    const [{ did }] = await mesh.startOn(1, worker);
    const verdicts = new Set<string>();
    watchLiveness(mesh.user.agent, [did], ({ verdict }) => verdicts.add(verdict));
    await mesh.sleep(1_000);

    await mesh.freeze(0);
    await mesh.sleep(9_000);
    await mesh.thaw(0);
    expect([...verdicts]).toEqual(['alive']);
  }));

test('a call to a dead machine says that it did not start, and `silenceMs` shortens its wait', () =>
  testMesh({ nodes: 2 }, async (mesh) => {
    await mesh.startOn(1, worker);
    await mesh.user.call(skills.only, '');
    await mesh.crash(1);
    await mesh.sleep(57_000);

    const usual = await time(mesh.user.call(skills.only, '', { to: 'worker' }));
    const quick = await time(mesh.user.call(skills.only, '', { to: 'worker', silenceMs: 2_000 }));
    for (const { error } of [usual, quick]) {
      expect(error.facts).toMatchObject({ outcome: 'not-started', machine: 'n1' });
    }
    expect(usual.ms).toBeGreaterThan(58_000);
    expect(quick.ms).toBeLessThan(2_000);
  }));

test.each(['kill', 'freeze'] as const)(
  "a deadline holds after the %s of the agent's own node, and nothing starts later",
  (fault) =>
    testMesh({ nodes: 1 }, async (mesh) => {
      const act = vi.fn(() => 'yes');
      const [{ did }] = await mesh.start(
        defineAgent({
          name: 'worker',
          onBallot: act,
          skills: [skills.only.handle(act), skills.keyed.handle(act)],
        }),
      );
      await mesh[fault](0);

      const { user } = mesh;
      const timeoutMs = 3_000;
      const requests = {
        call: user.call(skills.only, '', { timeoutMs }),
        'call by meaning': user.call(skills.only.description, '', { timeoutMs }),
        'call with a key': user.call(skills.keyed, '', { key: 'a', timeoutMs }),
        submit: user.submit(skills.keyed, '', { key: 'a', timeoutMs }),
        stream: Array.fromAsync(user.stream(skills.items, '', { timeoutMs })),
        coalition: user.formCoalition({ goal: 'Open', parts: { gate: skills.only.with('') }, timeoutMs }),
        vote: user.decide({ question: 'Go?', options: ['yes', 'no'], voters: ['worker'], timeoutMs }),
        approval: user.approval('Go?', { timeoutMs }),
        queue: user.agent.queue('tasks', { timeoutMs }).stats(),
        contract: callForProposals(user.agent, {
          to: [did],
          content: '',
          skills: [skills.only.description],
          bidMs: 500,
          leaseMs: 1_000,
          endMs: timeoutMs,
        }),
        getDone: getDone(user.agent, { capability: skills.only.description }, '', {
          tries: 1,
          deadlineMs: timeoutMs,
        }),
      };
      const ends = await Promise.all(Object.values<Promise<unknown>>(requests).map(time));
      for (const [at, name] of Object.keys(requests).entries()) {
        expect.soft(ends[at]!.ms, name).toBeLessThan(timeoutMs + (fault === 'kill' ? 200 : 2_200));
        if (at < 7) expect.soft(ends[at]!.error?.facts.kind, name).toBe('node-unreachable');
      }

      await (fault === 'kill' ? mesh.restart(0) : mesh.thaw(0));
      await mesh.sleep(10_000);
      expect(act).not.toHaveBeenCalled();
    }),
);

test.each([
  ['cannot change the outcome is not waited for', 'yes', 4_000, ['late']],
  ['decides the outcome gets its time', 'no', 20_000, []],
])('a slow voter that %s', (_, second, ms, missing) =>
  testMesh({ nodes: 2 }, async (mesh) => {
    const defineVoter = (name: string, choice: string, afterMs: number) =>
      defineAgent({ name, onBallot: () => pause(afterMs).then(() => choice) });
    const voters = await mesh.start(
      defineVoter('first', 'yes', 1_000),
      defineVoter('second', second, 1_000),
      defineVoter('late', 'yes', 20_000),
    );

    const vote = await time(
      mesh.user.decide({ question: 'Go?', options: ['yes', 'no'], voters: voters.map(({ name }) => name) }),
    );
    expect(vote.value).toMatchObject({ outcome: 'yes', missing });
    expect(vote.ms).toBeLessThan(ms + 1_000);
  }),
);

test.each([
  ['crash', 8_000],
  ['freeze', 20_000],
] as const)('after a %s of the lead’s machine, another agent answers `ask`', (fault, limitMs) =>
  testMesh({ nodes: 3 }, async (mesh) => {
    const can = 'Says what a parcel weighs';
    let victim: number | undefined;

    for (const node of [1, 2]) {
      async function call() {
        victim ??= node;
        await pause(1_000);
        return { text: `Scale ${node} shows 4 kg.`, tokenCount: 1 };
      }
      async function onStart() {
        const init = { name: `lead${node}`, key: await createAgentKey(), capabilities: [{ text: can }] };
        serveModel(await connectAgent({ ...init, nodes: [mesh.addresses[node]!] }), {
          can,
          models: [{ name: 'scale', call }],
        });
      }
      await mesh.startOn(node, defineAgent({ name: `host${node}`, onStart }));
    }
    await mesh.sleep(3_000);

    const asking = ask(mesh.user.agent, { query: 'What does the parcel weigh?' });
    await mesh[fault](await mesh.until(() => victim));
    const faultAt = Date.now();

    expect(composeAnswer(await asking).text).toContain(`Scale ${3 - victim!} shows`);
    expect(Date.now() - faultAt).toBeLessThan(limitMs);
  }),
);

test.for([
  ['crash', 'bid'],
  ['crash', 'part'],
  ['freeze', 'bid'],
  ['freeze', 'part'],
] as const)('a replicated winner keeps its part after a %s during its %s', ([fault, moment]) =>
  testMesh({ nodes: 4 }, async (mesh) => {
    const reached = { bid: [] as string[], part: [] as string[] };
    const scale = defineAgent({
      name: 'scale',
      onBid(_, self) {
        reached.bid.push(self.did);
        return pause(400).then(() => 0.9);
      },
      skills: [
        skills.part.handle((_, self) => {
          reached.part.push(self.did);
          return pause(1_000).then(() => 'exact');
        }),
      ],
    });
    const { replicas } = await mesh.deploy(scale, { replicas: [1, 2] });
    await mesh.startOn(
      3,
      defineAgent({ name: 'guess', onBid: () => 0.3, skills: [skills.part.handle(() => 'rough')] }),
    );
    const form = () =>
      mesh.user.formCoalition({ goal: 'Weigh', parts: { a: skills.part.with(''), b: skills.part.with('') } });

    const healthy = await time(form());
    // The replicas share the parts.
    expect(reached.part.toSorted()).toEqual(replicas.map(({ did }) => did).sort());

    reached[moment] = [];
    const forming = time(form());
    const victim = await mesh.until(() => reached[moment][0]);
    await mesh[fault](1 + replicas.findIndex(({ did }) => did === victim));
    const { value, ms } = await forming;
    await mesh.heal();

    expect(value?.results).toEqual({ a: 'exact', b: 'exact' });
    expect(ms - healthy.ms).toBeLessThan(8_000);
  }),
);
