/** What `rate` and `record` refuse, show and prove. `test/client/scope/events/rate-rows.ts` has their effects in both languages. */
import { expect, test } from 'vitest';
import { createAgentKey, defineAgent, defineSkill, startAgents } from '../../../client.ts';
import { fieldsOf } from '../../../protocol/fields-of.ts';
import { verifyCertificateFile } from '../../../server/verify-certificate.ts';
import { testMesh } from '../../../testing/index.ts';
import { onInnerMesh } from '../../client/auction/inner-mesh.ts';

const draft = defineSkill({ name: 'draft', description: 'Drafts a text', readOnly: true });
const writer = (name: string, confidence: number) =>
  defineAgent({
    name,
    onBid: () => confidence,
    onBallot: () => (name === 'modest' ? 'yes' : 'no'),
    skills: [draft.handle(() => name)],
  });
const order = (count: number) => ({
  goal: 'Draft a text',
  parts: Object.fromEntries(Array.from({ length: count }, (_, at) => [`p${at}`, draft.with('')])),
});
const poll = { question: 'Ship?', options: ['yes', 'no'], voters: ['modest', 'loud', 'rash'] };

test('a misuse is refused by name, and a receipt counts only in its own environment', () =>
  testMesh({ nodes: 1 }, async (mesh) => {
    await mesh.start(writer('modest', 0.6), writer('loud', 0.9), writer('rash', 0.9));
    const connect = async () => ({ key: await createAgentKey(), nodes: [mesh.addresses[0]!] });
    const [tester] = await startAgents([defineAgent({ name: 'tester' })], {
      environment: 'staging',
      connect,
    });
    const { user } = mesh;
    const team = await user.formCoalition(order(1));
    const vote = await user.decide({ ...poll, record: 'triage' });

    expect(Object.keys(team)).toEqual(['results', 'workers']);
    await expect(tester!.rate(team, 1)).rejects.toThrow('from the environment default');
    await expect(user.rate({ ...team.receipt, mesh: 'other' }, 1)).rejects.toThrow('from the mesh other');
    await expect(user.rate(team, {})).rejects.toThrow('no part to rate');
    await expect(user.rate(team, 1.5)).rejects.toThrow('from 0 to 1');
    await expect(user.rate(team, { toString: 1 })).rejects.toThrow('no finished part "toString"');
    await expect(user.rate(vote, true)).rejects.toThrow('yes, no');
    await expect(user.rate(await user.decide(poll), 'yes')).rejects.toThrow('`decide` with `record`');
    await expect(user.decide({ ...poll, record: 'a b' })).rejects.toThrow('record');
    await expect(user.decide({ ...poll, record: 'a', rule: 'unanimity' })).rejects.toThrow('counts heads');
  }));

test('each part counts once, the timeline shows the record, and a reset outlasts a restart', () =>
  onInnerMesh([{}], async ({ user, start, readSteps, world }) => {
    await start(0, writer('loud', 0.9));
    const listRecords = () => world.places[0]!.peer!.listSkillRecords();

    // More parts than one message rates.
    const team = await user.formCoalition(order(51));
    await user.rate(team, true);
    await user.rate(JSON.parse(JSON.stringify(team.receipt)), false);
    await start(0, writer('modest', 0.6));
    expect(listRecords()).toMatchObject([
      { kind: 'skill', name: 'draft', agentName: 'loud', ratingCount: 51 },
    ]);
    expect(listRecords()[0]!.quality).toBeCloseTo(2 / 55);

    const next = await user.formCoalition(order(1));
    const { lines } = await readSteps();
    expect(next.workers.p0).toBe('modest');
    expect(lines.join('\n')).toMatch(/loud bids 0.90.*rated 0.0\d.*the best rated score/s);

    world.places[0]!.peer!.learning.ratings.reset(listRecords()[0]!, undefined);
    await user.sleep(10);
    await user.rate(next, 1);
    world.crash(0);
    world.boot(0);
    expect(listRecords()).toMatchObject([{ ratingCount: 1, quality: expect.closeTo(0.6) }]);
  }));

test('the certificate proves the weights', () =>
  onInnerMesh([{}], async ({ user, start, world }) => {
    for (const name of poll.voters) await start(0, writer(name, 0.9));
    for (let round = 0; round < 3; round++) {
      await user.rate(await user.decide({ ...poll, record: 'triage' }), 'yes');
    }

    const { outcome, weights, certificate } = await user.decide({ ...poll, record: 'triage' });
    const verify = (text: string) => verifyCertificateFile(text, world.agentKeys);
    const text = JSON.stringify(certificate);
    const { vote } = fieldsOf(verify(text)).value as { vote: { voters: { weight: number }[] } };
    const proven = vote.voters.map(({ weight }) => weight);

    expect(outcome).toBe('yes');
    expect(proven).toEqual(Object.values(weights!));
    expect(verify(text.replace(`"weight":${weights!.modest}`, '"weight":1000')).ok).toBe(false);
  }));
