/** LLM agents and plain workers take part in a defined agent's broadcasts, coalitions and votes. */
import { expect, test } from 'vitest';
import {
  connectAgent,
  defineAgent,
  defineSkill,
  type Model,
  serveModel,
  serveWork,
} from '../../client/index.ts';
import type { TestMesh } from '../../testing/index.ts';
import { draft, question, type SlowLlm, withLlm, writer } from './slow-llm.ts';

const connect = (mesh: TestMesh, name: string, text: string) =>
  connectAgent({ name, nodes: mesh.addresses, capabilities: [{ capability: 'can', text }] });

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
    await startLlmAgent(mesh, llm, 'flights', 'Finds and books flights');
    await startLlmAgent(mesh, llm, 'hotels', 'Finds and books hotels');
    await startLlmAgent(mesh, llm, 'itinerary', 'Plans travel itineraries');
    await startLlmAgent(mesh, llm, 'local', 'Knows New York City well');
    await startLlmAgent(mesh, llm, 'schemas', 'Designs database schemas');
    const offers = await mesh.user.broadcast('Who can help with booking travel?');

    expect(offers.map(({ name }) => name).sort()).toEqual(['flights', 'hotels', 'itinerary']);
    expect([offers.missing, llm.requests]).toEqual([[], []]);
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
    const hire = (one: string) => mesh.user.formCoalition({ goal: 'Free space', parts: { one } });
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
