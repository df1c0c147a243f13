/**
 * No private text reaches a span. Each case plants a marked text, and lets two handlers above it quote that text in a
 * prompt, a call, an output and an error. `python/tests/test_private_texts.py` has the same cases, and
 * `export.system.test.ts` has the audiences that a node enforces.
 */
import { describe, expect, test, vi } from 'vitest';
import { type AgentDefinition, defineAgent, defineSkill, type Self } from '../../../index.ts';
import { type TestMesh, testMesh } from '../../../testing/index.ts';
import { captureVariable, listHolders, useSdk } from './recorded-spans.ts';

const spans = useSdk();
const secret = 'MARKED-91000';
const payroll = 'Looks up the salary of an employee';

const skillOf = (name: string) => ({
  name,
  description: name === 'read' ? payroll : `Can ${name}`,
  readOnly: true,
});
const front = defineSkill(skillOf('front'));
const middle = defineSkill(skillOf('middle'));
const read = defineSkill(skillOf('read'));
const echo = defineSkill(skillOf('echo'));
const readAll = defineSkill({ ...skillOf('read'), stream: true });
const notes = { name: 'notes', initial: { text: '' } };
const readByKey = defineSkill({ name: 'read', description: payroll, state: notes });

/** Quotes what it knows wherever a handler can. */
async function quote(self: Self, text: string, throws: boolean): Promise<string> {
  await self.llm(`Explain ${text}`, { system: `You know ${text}` });
  await self.call(echo, text);
  if (!throws) return text;

  const error = Object.assign(new RangeError(`cannot use ${text}`), { name: text, code: text });
  error.stack += `\n    at ${text}`;
  throw error;
}

interface Place {
  /** The agent that has the secret. `audience` admits the agent that reads it. */
  hold(audience: string[], reveal: (self: Self) => Promise<string>): Omit<AgentDefinition, 'name'>;
  get(self: Self): Promise<unknown>;
}

const withAudience: Place['hold'] = (audience, reveal) => ({
  skills: [defineSkill({ ...skillOf('read'), audience }).handle((_, self) => reveal(self))],
});
const afterSources = (reveal: (self: Self) => Promise<string>) => async (_: unknown, self: Self) => {
  await self.sources.grep({ pattern: 'pay' });
  return reveal(self);
};
const fromSources: Place['hold'] = (_, reveal) => ({ skills: [read.handle(afterSources(reveal))] });
const asPart = async (self: Self) => self.formCoalition({ goal: 'Read', parts: { one: read.with('pay') } });

const places: Record<string, Place> = {
  'a skill with an audience': { hold: withAudience, get: (self) => self.call(read, 'pay') },
  'that skill, by its agent’s name': {
    hold: withAudience,
    get: (self) => self.call(read, 'pay', { to: 'holder' }),
  },
  'that skill, by description': { hold: withAudience, get: (self) => self.call(payroll, 'pay') },
  'that skill, by mail': { hold: withAudience, get: (self) => self.call(read, 'pay', { durable: true }) },
  'that skill, as a tool': { hold: withAudience, get: (self) => self.tool(read).execute({ text: 'pay' }) },
  'that skill, as a part': { hold: withAudience, get: asPart },
  'that skill, below `showTexts: true`': {
    hold: withAudience,
    get: (self) => self.call(read, 'pay', { showTexts: true }),
  },
  'the sources of a skill that the lower layer calls': {
    hold: fromSources,
    async get(self) {
      const [{ did }] = (await self.find(payroll, { count: 1 })) as [
        Awaited<ReturnType<Self['find']>>[number],
      ];
      return self.agent.calls.call(
        { skill: 'read', value: 'pay', timeoutMs: 9_000 },
        { replicas: () => [{ did }] },
      );
    },
  },
  'a stream with an audience': {
    hold: (audience, reveal) => ({
      skills: [
        defineSkill({ ...skillOf('read'), stream: true, audience }).handle(async function* (_, self) {
          yield await reveal(self);
          await self.sleep(5_000);
        }),
      ],
    }),
    async get(self) {
      for await (const item of self.stream(readAll, 'pay')) return item;
      return undefined;
    },
  },
  'a skill with state and an audience': {
    hold: (audience, reveal) => ({
      skills: [
        defineSkill({ name: 'read', description: payroll, state: notes, audience }).handle((_, self) =>
          reveal(self),
        ),
      ],
    }),
    get: (self) => self.call(readByKey, 'pay', { key: 'ida' }),
  },
  'the state that another request has left': {
    hold: (_, reveal) => ({
      skills: [
        readByKey.handle(async (input, self, work) => {
          if (input === 'pay') return reveal(self);
          work.state.text = secret;
          return 'stored';
        }),
      ],
      onStart: (self) => self.call(readByKey, 'store', { key: 'ida' }),
    }),
    get: (self) => self.call(readByKey, 'pay', { key: 'ida' }),
  },
  'the sources of an open skill': { hold: fromSources, get: (self) => self.call(read, 'pay') },
  'the sources of an open part': { hold: fromSources, get: asPart },
  'the sources of a check': {
    hold: () => ({ skills: [read.handle(() => 'open')] }),
    get: (self) =>
      self.formCoalition({
        goal: 'Read',
        parts: { one: read.with('pay') },
        check: (_result, _part, own) =>
          afterSources((sources) => quote(sources, secret, true))('', own).then(Boolean),
      }),
  },
  'the sources of an offer': {
    hold: (_, reveal) => ({
      onBroadcast: async (asked, self) => ({
        offer: await afterSources(reveal)(asked, self).catch(String),
        confidence: 1,
      }),
    }),
    get: (self) => self.broadcast('Who knows the pay?'),
  },
  'the sources of a ballot': {
    hold: (_, reveal) => ({
      onBallot: (ballot, self) => afterSources(reveal)(ballot, self).then(() => 'yes'),
    }),
    get: (self) => self.decide({ question: 'Pay?', options: ['yes', 'no'], voters: ['holder'] }),
  },
  'the sources of a bid': {
    hold: (_, reveal) => ({
      skills: [read.handle(() => 'open')],
      onBid: (asked, self) =>
        afterSources(reveal)(asked, self)
          .catch(String)
          .then(() => 1),
    }),
    get: asPart,
  },
};

const describeAll = (value: unknown) => (value instanceof Error ? value.message : JSON.stringify(value));

/** Returns the prompts that the LLM has got. */
async function play({ hold, get }: Place, throws: boolean, text = secret): Promise<string[]> {
  const prompts: string[] = [];
  const llm = ({ prompt }: { prompt: string }) => (prompts.push(prompt) > 0 ? `I read ${prompt}` : '');

  await testMesh({ nodes: 2, llm, sources: { grep: () => ({ lines: [text] }) } }, async (mesh) => {
    const reader = await startReaders(mesh, get, throws);
    await mesh.startOn(
      0,
      defineAgent({ name: 'holder', ...hold([reader.did], (self) => quote(self, text, throws)) }),
    );
    await mesh.sleep(5_000);
    await Promise.allSettled([mesh.user.call(front, 'open-input', { showTexts: true })]);
  });
  return prompts;
}

async function startReaders(mesh: TestMesh, get: Place['get'], throws: boolean) {
  const relay = (from: Place['get']) => async (_: string, self: Self) =>
    quote(self, await from(self).then(describeAll, describeAll), throws);

  const [reader] = await mesh.startOn(
    0,
    defineAgent({ name: 'reader', skills: [middle.handle(relay(get))] }),
    defineAgent({
      name: 'desk',
      skills: [front.handle(relay((self) => self.call(middle, 'open-question')))],
    }),
  );
  await mesh.startOn(1, defineAgent({ name: 'echo', skills: [echo.handle((text, self) => self.llm(text))] }));
  return reader;
}

describe.each([false, true])('with handlers that throw: %s', (throws) => {
  // An error of `onBallot` would fail the test mesh, so the test on real nodes has that case.
  const cases = Object.keys(places).filter((name) => !(throws && name.endsWith('ballot')));

  test.each(cases)('no span holds a text from %s', async (name) => {
    const prompts = await play(places[name]!, throws);

    expect(prompts.join()).toContain(secret);
    expect(listHolders(spans, 'open-input')).toEqual(['invoke_agent desk front']);
    expect(listHolders(spans, secret)).toEqual([]);
  });

  test('the same handlers show a text that is not private', async () => {
    const hold: Place['hold'] = (_, reveal) => ({ skills: [read.handle((_input, self) => reveal(self))] });
    await play({ hold, get: (self) => self.call(read, 'pay') }, throws, 'public-text');

    const holders = new Set(listHolders(spans, 'public-text'));
    for (const name of ['holder read', 'reader middle', 'desk front', 'echo echo']) {
      expect(holders).toContain(`invoke_agent ${name}`);
    }
    expect(holders).toContain('chat default');
  });
});

test('the input of a skill with an audience is in no span', async () => {
  await play({ hold: withAudience, get: (self) => self.call(read, 'MARKED-input') }, false);
  expect(listHolders(spans, 'MARKED-input')).toEqual([]);
});

test('a private job shows nothing in the context of a request that consents', async () => {
  const jobs: (() => Promise<unknown>)[] = [];

  await testMesh({ llm: () => 'ok' }, async (mesh) => {
    const hidden = defineSkill({ ...skillOf('read'), audience: [mesh.user.did] }).handle(
      (text, self) => new Promise<string>((resolve) => jobs.push(() => self.llm(text).then(resolve))),
    );
    const open = front.handle(async () => String(await jobs[0]!()));
    await mesh.startOn(0, defineAgent({ name: 'shared', skills: [hidden, open] }));

    const waiting = mesh.user.call(read, secret, { showTexts: true });
    await mesh.until(() => jobs.length > 0);
    await Promise.all([waiting, mesh.user.call(front, 'open-input', { showTexts: true })]);
  });

  expect(spans.map(({ name }) => name)).toContain('chat default');
  expect(listHolders(spans, secret)).toEqual([]);
});

test.each([
  ['the process', 'false', { showTexts: true }, 'no consent of the process'],
  ['the request', 'true', {}, 'no consent of the request'],
  // An agent of 0.11.0 passes on the entry of its own caller.
  ['the sender', 'true', { tracestate: 'ampmesh-show=abcde' }, 'no consent of the request'],
])('without the consent of %s, no span has a text', async (_, variable, init, why) => {
  vi.stubEnv(captureVariable, variable);

  await testMesh({ llm: ({ prompt }) => prompt }, async (mesh) => {
    await startReaders(mesh, async () => secret, true);
    const traceparent = `00-${'7'.repeat(32)}-${'1'.repeat(16)}-01`;
    await expect(mesh.user.call(front, secret, { ...init, traceparent })).rejects.toThrow(secret);
  });

  expect(listHolders(spans, secret)).toEqual([]);
  expect(spans.find(({ name }) => name === 'invoke_agent desk front')?.attributes).toMatchObject({
    'error.type': 'RangeError',
    'ampmesh.texts': why,
  });
});
