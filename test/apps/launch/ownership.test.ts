/** What one replica has done, its agent has done. */
import { beforeEach, expect, test, vi } from 'vitest';
import { findCount } from '../../../client/decisions/index.ts';
import { defineAgent, defineSkill, type Self } from '../../../client.ts';
import { testMesh } from '../../../testing/index.ts';

beforeEach(() => void vi.spyOn(console, 'warn').mockClear().mockReturnValue());

test('four agents with replicas on two other nodes make facts, which stay facts', () =>
  testMesh(async (mesh) => {
    const facts: string[] = [];
    await mesh.startOn(0, defineAgent({ name: 'watcher', onFact: ({ id }) => facts.push(id) }));
    await Promise.all(
      ['ada', 'bo', 'cy', 'di'].map((name) =>
        mesh.deploy(defineAgent({ name, onClaim: () => 'support' }), { replicas: [1, 2] }),
      ),
    );
    for (let at = 0; at < 20; at++) await mesh.user.graph.claim(`Claim ${at}`);
    await mesh.sleep(5_000);

    expect((await mesh.user.graph.query()).map(({ status, support }) => [status, support])).toEqual(
      Array(20).fill(['fact', 2]),
    );
    expect(facts).toHaveLength(20);
    expect(console.warn).not.toHaveBeenCalled();
  }));

test('traces, idempotency keys, stances and claims belong to the agent, also after an upgrade', () =>
  testMesh(async (mesh) => {
    const { user } = mesh;
    const count = defineSkill({
      name: 'count',
      description: 'Counts',
      state: { name: 'count', initial: { n: 0 } },
    });
    const judged = new Set<string>();
    const healer = defineAgent({
      name: 'healer',
      skills: [count.handle((_text, _self, { state }) => String(++state.n))],
      onClaim: ({ text }) => judged.add(text),
    });
    const healers = await mesh.deploy(healer, { replicas: [1, 2] });
    const [stranger] = (await mesh.deploy(defineAgent({ name: 'stranger' }), { replicas: [1] })).replicas;
    const once = { key: 'a', idempotencyKey: 'a' };
    const rain = await user.graph.claim('It rains');
    const ids = new Set<string>();

    for (const stance of ['support', 'dispute'] as const) {
      for (const replica of healers.replicas) {
        await replica.traces.deposit('alarm/1');
        expect(await replica.call(count, '', once)).toBe('1');
        ids.add(await replica.graph.claim('Gate A1', { subject: 'LH1', predicate: 'gate', value: 'A1' }));
        await mesh.sleep(1_000);
        await replica.graph.attest(rain, stance);
      }
      await healers.upgrade(healer);
    }
    expect(await user.traces.sense('alarm/')).toMatchObject([
      { amount: expect.closeTo(4, 1), authors: [expect.any(String)] },
    ]);
    expect([ids.size, [...judged]]).toEqual([1, ['It rains']]);

    const [id = ''] = ids;
    const { graph } = healers.replicas[1]!;
    await expect(stranger!.call(count, '', once)).rejects.toMatchObject({ code: 'AMP-2002' });
    await expect(stranger!.graph.retract(id)).rejects.toMatchObject({ code: 'AMP-1706' });
    await stranger!.agent.askNode({
      type: 'attest',
      space: 'commons',
      attestation: { target: id, stance: 'abstain', retraction: {} },
    });
    expect(await stranger!.graph.query({ subject: 'LH1' })).toHaveLength(1);

    await graph.retract(id);
    await graph.attest(id, 'support');
    await mesh.sleep(1_000);
    expect(await user.graph.query()).toMatchObject([{ id: rain, support: 0, dispute: 1 }]);
    expect(await graph.erase(id)).toMatchObject({ unconfirmedNodes: [] });
    expect(await user.graph.query({ status: 'retracted' })).toEqual([]);
  }));

test.each(['majority', 'byzantine'] as const)(
  'another replica casts the %s ballot that was lost with its host',
  (rule) =>
    testMesh({ nodes: 4 }, async (mesh) => {
      const asked: Self[] = [];
      const defineVoter = (name: string) =>
        defineAgent({
          name,
          async onBallot(_ballot, self) {
            asked.push(self);
            await self.sleep(5_000);
            return 'yes';
          },
        });
      const ada = await mesh.deploy(defineVoter('ada'), { replicas: [1, 2, 3] });
      await mesh.startOn(0, defineVoter('bo'));

      const startedAt = Date.now();
      const voting = mesh.user.decide({
        question: 'Go?',
        options: ['yes', 'no'],
        voters: ['ada', 'bo'],
        rule,
      });
      const { did } = await mesh.until(() => asked.find(({ name }) => name === 'ada'));
      await mesh.kill(1 + ada.replicas.findIndex((replica) => replica.did === did));

      const { outcome, ballots, certificate } = await voting;
      expect([outcome, ballots]).toEqual(['yes', { ada: ['yes'], bo: ['yes'] }]);
      expect(findCount(certificate)!.ballots).toHaveLength(2);
      expect(asked.map(({ name }) => name).sort()).toEqual(['ada', 'ada', 'bo']);
      expect(Date.now() - startedAt).toBeLessThan(30_000);
    }),
);
