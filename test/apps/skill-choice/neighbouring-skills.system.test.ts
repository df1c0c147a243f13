/** How `ask`, searches and described parts choose among text skills and typed ones. */
import {
  callTool,
  connectAgent,
  createAgentKey,
  defineAgent,
  defineSkill,
  searchTools,
  startAgents,
} from 'ampmesh';
import { type AskInit, ask, composeAnswer, type Model, serveModel } from 'ampmesh/client';
import { type TestMesh, testMesh } from 'ampmesh/testing';
import { describe, expect, test } from 'vitest';
import * as z from 'zod';

const translate = defineSkill({
  name: 'translate',
  description: 'Translates a text into French',
  readOnly: true,
});
const digest = defineSkill({
  name: 'digest',
  description: 'Summarizes a text and counts its words',
  readOnly: true,
});
const Trip = z.object({ city: z.string(), date: z.string() });
const bookFlight = defineSkill({ name: 'book_flight', description: 'Books a flight to a city', input: Trip });
const countWords = defineSkill({
  name: 'count_words',
  description: 'Counts the words of a text',
  input: z.object({ text: z.string() }),
  readOnly: true,
});
const translateFile = defineSkill({
  name: 'translate_file',
  description: 'Translates a stored file into a language',
  input: z.object({ path: z.string(), language: z.string() }),
});

/** Each skill logs its run, and replies with its name. */
const agents = Object.entries({ translate, digest, bookFlight, countWords, translateFile }).map(
  ([name, skill]) =>
    defineAgent({
      name: name.toLowerCase(),
      skills: [
        skill.handle((_, self) => {
          self.log('ran');
          return `The result of ${skill.name}`;
        }),
      ],
    }),
);

/** Starts an LLM agent whose model always answers alone. Returns the model's requests. */
async function startLead({ addresses, sleep }: TestMesh, text: string) {
  const requests: Parameters<Model>[0][] = [];
  const call: Model = async (request) => {
    requests.push(request);
    const isPlan = Object.hasOwn(request.schema?.properties ?? {}, 'plan');
    return { text: isPlan ? JSON.stringify({ plan: { action: 'answer' } }) : text, tokenCount: 100 };
  };

  const can = 'Answers general questions';
  const init = { nodes: addresses, name: 'lead', key: await createAgentKey(), capabilities: [{ text: can }] };
  const agent = await connectAgent({ ...init, threshold: 0 });
  serveModel(agent, { can, models: [{ name: 'scripted', call, tools: true }], sharedToolsScope: 'open' });
  await sleep(3_000);
  return requests;
}

async function answer({ user }: TestMesh, query: string, init: Partial<AskInit> = {}) {
  const result = await ask(user.agent, { query, deadlineMs: 120_000, ...init });
  const { outcome, text } = composeAnswer(result);
  return { end: result.end, outcome, text };
}

const complete = (text: string) => ({
  end: 'complete',
  outcome: 'answered',
  text: expect.stringContaining(text),
});

describe.for([
  { setup: 'without an LLM', hasLead: false },
  { setup: 'beside an LLM agent', hasLead: true },
])('$setup, a text skill completes a request', ({ hasLead }) => {
  test.for([
    ['that a typed skill resembles', 'translate', 'Translate this text into French: good morning'],
    [
      'whose text mentions a typed skill',
      'translate',
      'Translate into French: I want to book a flight to Rome',
    ],
    [
      'that quotes an order',
      'translate',
      'Translate this text into French: "Pack your bag, and then book a flight."',
    ],
    [
      'with several sentences',
      'translate',
      'Translate this text into French. We are late. Book a flight to Rome.',
    ],
    ['whose two steps it both does', 'digest', 'Summarize this text and count its words: tea is good'],
  ] as const)('%s', ([, skill, query]) =>
    testMesh(async (mesh) => {
      await mesh.start(...agents.filter(({ name }) => skill === 'translate' || name !== 'translate'));
      if (hasLead) await startLead(mesh, `The result of ${skill}`);

      expect(await answer(mesh, query)).toMatchObject(complete(`The result of ${skill}`));
      expect(mesh.logs).toContain(`${skill}: ran`);
      expect(mesh.logs).not.toContain('bookflight: ran');
    }),
  );
});

test('an agent that is asked by name gets the whole request', () =>
  testMesh(async (mesh) => {
    const [translator] = await mesh.start(...agents);
    const query = 'Book a flight to Rome, and then translate the ticket into French';
    expect(await answer(mesh, query, { only: [translator!.did] })).toMatchObject(
      complete('result of translate'),
    );
    expect(mesh.logs).toEqual(['translate: ran']);
  }));

test.for([
  ['has nothing to do with them', 'What is the capital of Japan?'],
  ['only talks about one', 'Is it cheaper to book a flight on a Tuesday?'],
])('beside typed skills, a lead needs two LLM calls for a question that %s', ([, query]) =>
  testMesh(async (mesh) => {
    await mesh.start(...agents.slice(2));
    const requests = await startLead(mesh, 'It depends.');

    expect(await answer(mesh, query!, { budget: { calls: 2 } })).toMatchObject(complete('It depends.'));
    expect(await answer(mesh, query!)).toMatchObject(complete('It depends.'));
    expect([requests.length, mesh.logs]).toEqual([4, []]);
  }),
);

test('a lead’s LLM reads nothing of a hidden skill, or of one with another audience', () =>
  testMesh(async (mesh) => {
    const skills = [
      defineSkill({
        name: 'hidden_jet',
        description: 'Books a flight on the secret jet',
        input: Trip,
        llm: 'hide',
      }),
      defineSkill({
        name: 'board_jet',
        description: 'Books a flight on a secret plane',
        input: Trip,
        audience: ['board'],
      }),
    ];
    await mesh.start(
      defineAgent({ name: 'hangar', skills: skills.map((skill) => skill.handle(() => 'booked')) }),
    );
    const requests = await startLead(mesh, 'Ask an airline.');

    await answer(mesh, 'Book a flight to Rome');
    expect(requests).not.toEqual([]);
    expect(JSON.stringify(requests)).not.toMatch(/secret (jet|plane)/);
  }));

test('a request that nothing fits fails with AMP-1406', () =>
  testMesh(async (mesh) => {
    await mesh.start(...agents);
    await expect(answer(mesh, 'Repair my bicycle')).rejects.toMatchObject({ code: 'AMP-1406' });
  }));

test('a search lists the same skill at each of its agents', () =>
  testMesh(async ({ user, start }) => {
    await start(
      ...['east', 'west'].map((name) => defineAgent({ name, skills: [bookFlight.handle(() => name)] })),
    );
    const tools = await searchTools(user.agent, 'book a flight');
    expect(tools.map(({ id }) => id).sort()).toEqual(['east/book_flight', 'west/book_flight']);
  }));

test('a search finds a usable tool behind many closer ones that refuse the caller', () =>
  testMesh(async ({ user, start }) => {
    const closed = Array.from({ length: 12 }, (_, at) =>
      defineAgent({
        name: `closed-${at}`,
        skills: [bookFlight.handle(() => 'booked', { audience: ['board'] })],
      }),
    );
    const charter = defineSkill({
      name: 'charter',
      description: 'Books a seat on a charter flight',
      input: Trip,
    });
    await start(...closed, defineAgent({ name: 'open', skills: [charter.handle(() => 'booked')] }));

    const tools = await searchTools(user.agent, 'Books a flight to a city', { limit: 1 });
    expect(tools).toMatchObject([{ id: 'open/charter' }]);
  }));

test('a program calls a tool of another environment by its id', () =>
  testMesh(async ({ user, addresses, sleep }) => {
    const connect = async () => ({ nodes: addresses, key: await createAgentKey() });
    const definition = defineAgent({ name: 'counter', skills: [countWords.handle(() => 'two')] });
    const [staged] = await startAgents([definition], { environment: 'staging', connect });
    await sleep(3_000);

    for (const init of [{}, { forLlm: true }]) {
      const { content } = await callTool(user.agent, 'counter~staging/count_words', { text: 'a b' }, init);
      expect(content).toEqual([{ type: 'text', text: 'two' }]);
    }
    await staged!.stop();
  }));

describe('a described part', () => {
  const goal = 'Travel';
  const booker = defineAgent({ name: 'booker', skills: [bookFlight.handle(({ city }) => `to ${city}`)] });

  test('with an object as its input runs a typed skill', () =>
    testMesh(async ({ user, start }) => {
      await start(booker);
      const parts = {
        flight: { description: 'Book a flight to a city', input: { city: 'Rome', date: 'May' } },
      };
      expect((await user.formCoalition({ goal, parts })).results).toEqual({ flight: 'to Rome' });
    }));
});
