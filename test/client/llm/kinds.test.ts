/** LLM agents and plain workers take part in a defined agent's broadcasts, coalitions and votes. */
import { expect, test } from 'vitest';
import {
  ask,
  connectAgent,
  defineAgent,
  defineSkill,
  type Model,
  offerForAsks,
  requestTask,
  type Self,
  serveModel,
  serveWork,
  startAgents,
} from '../../../client.ts';
import { AmpError } from '../../../protocol/errors.ts';
import type { TestMesh } from '../../../testing/index.ts';
import { draft, question, type SlowLlm, withLlm, writer } from './slow-llm.ts';
import { designTeam, travelRequest, tripTeam } from './stories.ts';

const connect = (mesh: TestMesh, name: string, text: string) =>
  connectAgent({ name, nodes: mesh.addresses, capabilities: [{ capability: 'can', text }], threshold: 0 });

async function startLlmAgent(mesh: TestMesh, llm: SlowLlm, name: string, can: string, calls?: number) {
  const call: Model = async ({ schema, signal }) => {
    const { tokens } = await llm.call({ prompt: name, signal });
    return { text: schema ? '{"choice":["yes"],"opinion":"Fine."}' : `by ${name}`, tokenCount: tokens };
  };
  serveModel(await connect(mesh, name, can), {
    can,
    models: [{ name: 'm', call, window: 32_000 }],
    budget: { calls },
  });
  await mesh.sleep(1_000);
}

test('LLM agents offer for the broadcasts that they fit, without an LLM call', () =>
  withLlm({}, async (mesh, llm) => {
    for (const [name, { can }] of Object.entries({ ...tripTeam, ...designTeam })) {
      await startLlmAgent(mesh, llm, name, can);
    }
    const offers = await mesh.user.broadcast(travelRequest);

    // To the built-in embedder, the city's expert is no nearer to the request than an unrelated agent.
    expect(offers.map(({ name }) => name).sort()).toEqual(['flights', 'guide', 'hotels']);
    expect([offers.missing, llm.requests]).toEqual([[], []]);

    const others = [
      'Tunes pianos',
      'Prepares tax returns',
      'Diagnoses sick cattle',
      'Grades algebra homework',
      'Bakes wedding cakes',
      'Drafts patent claims',
    ];
    for (const [at, can] of others.entries()) await startLlmAgent(mesh, llm, `other${at}`, can);
    expect(await mesh.user.broadcast(travelRequest)).toHaveLength(3);
    expect(await mesh.user.broadcast('Who tunes my piano?')).toMatchObject([{ name: 'other0' }]);
    expect(await mesh.user.broadcast('Who repairs hydraulic pumps?')).toHaveLength(0);
  }));

test('the usage includes the job that a part has asked for', () =>
  withLlm({ ms: () => 70_000 }, async (mesh, llm) => {
    await startLlmAgent(mesh, llm, 'flights', 'Finds and books flights');
    const skill = draft.handle(async (query, { agent }) => (await ask(agent, { query })).end);
    await mesh.start(defineAgent({ name: 'ada', skills: [skill] }));
    const team = await mesh.user.formCoalition({
      goal: 'A trip',
      parts: { one: draft.with('Book a flight') },
    });

    expect(llm.bill.calls).toBeGreaterThan(0);
    expect(team).toMatchObject({
      results: { one: 'complete' },
      usage: { ...llm.bill, cost: 0, unknown: [] },
    });
  }));

test('work that a part passes on is counted, or somebody is named for it', () =>
  withLlm({}, async (mesh, llm) => {
    const counter = await connect(mesh, 'counter', 'Counts the words of a text');
    serveWork(counter, { work: () => '2' });
    offerForAsks(counter);
    await startLlmAgent(mesh, llm, 'flights', 'Finds and books flights');
    const ways: [(self: Self) => Promise<unknown>, number, string[]][] = [
      [(self) => self.call('Book a flight', 'Rome'), 1, []],
      [(self) => self.call('Count words', 'New York'), 0, ['counter']],
      [
        ({ agent }) => ask(agent, { query: 'Count the words of New York', only: [counter.did] }),
        0,
        ['ada', 'counter'],
      ],
      [({ agent }) => requestTask(agent, counter.did, 'New York'), 0, ['counter']],
      [({ agent }) => agent.queue('drafts').add('Rome'), 0, ['ada']],
    ];
    const skill = draft.handle((at, self) => ways[Number(at)]![0](self).then(() => 'done'));
    await mesh.start(defineAgent({ name: 'ada', skills: [skill] }));

    for (const [at, [, calls, unknown]] of ways.entries()) {
      const { usage } = await mesh.user.formCoalition({
        goal: 'A trip',
        parts: { one: draft.with(`${at}`) },
      });
      expect(usage, `way ${at}`).toMatchObject({ calls, unknown });
    }
  }));

test('a coalition hires every kind of agent by description, and names those that report no usage', () =>
  withLlm({ ms: () => 80_000 }, async (mesh, llm) => {
    serveWork(await connect(mesh, 'counter', 'Counts the words of a text'), {
      work: ({ content }) => `${content}: 2`,
    });
    await startLlmAgent(mesh, llm, 'flights', 'Finds and books flights');
    await startLlmAgent(mesh, llm, 'hotels', 'Finds and books hotels');
    await mesh.start(writer('ada'));

    const { results, usage } = await mesh.user.formCoalition({
      goal: 'A trip',
      parts: {
        there: 'Book a flight',
        back: 'Book a flight',
        bed: 'Book a hotel',
        size: { description: 'Count words', input: 'New York' },
        intro: { description: draft.description, input: 'Jazz' },
        outro: draft.with('Subway'),
      },
    });
    expect(Object.values(results)).toEqual([
      'by flights',
      'by flights',
      'by hotels',
      'New York: 2',
      'Jazz',
      'Subway',
    ]);
    expect(usage).toMatchObject({ calls: llm.bill.calls, tokens: llm.bill.tokens, unknown: ['counter'] });
  }));

test("a description runs no skill that must be named, and an LLM's part waits for approval", () =>
  withLlm({}, async (mesh) => {
    const erase = defineSkill({ name: 'erase', description: 'Erases old backups', llm: 'named' });
    await mesh.start(defineAgent({ name: 'janitor', skills: [erase.handle(() => 'erased')] }));
    const hire = (part: string) => mesh.user.formCoalition({ goal: 'Free space', parts: { one: part } });
    await expect(hire('Erase old backups')).rejects.toMatchObject({ code: 'AMP-1406' });

    mesh.user.agent.calls.chooser = 'llm';
    const [{ results }] = await Promise.all([hire('erase'), mesh.answer('approve')]);
    expect(results).toEqual({ one: 'erased' });
  }));

test('a slow LLM agent votes, until its budget of calls is used up', () =>
  withLlm({ ms: () => 50_000 }, async (mesh, llm) => {
    await startLlmAgent(mesh, llm, 'critic', 'Reviews travel guides', 1);
    const vote = () => mesh.user.decide({ ...question, voters: ['critic'] });

    expect(await vote()).toMatchObject({ outcome: 'yes', usage: { calls: 1, unknown: [] } });
    expect(await vote()).toMatchObject({ abstentions: { critic: expect.stringContaining('budget') } });
  }));

test("a bidder's failed LLM call reaches the requester with its reason", () =>
  withLlm({}, async (mesh) => {
    const errors: unknown[] = [];
    const bidder = defineAgent({
      name: 'ada',
      skills: [draft.handle((text) => text)],
      onBid: () => Promise.reject(new AmpError('AMP-2704', 'The model has no credit left.')),
    });
    await startAgents([bidder], {
      nodes: mesh.addresses,
      onError: (_name, error) => void errors.push(error),
    });
    await mesh.sleep(2_000);

    const team = mesh.user.formCoalition({ goal: 'A guide', parts: { one: draft.with('Jazz') } });
    await expect(team).rejects.toThrow(/ada.*no credit left/);
    expect(errors).toMatchObject([{ code: 'AMP-2704' }]);
  }));
