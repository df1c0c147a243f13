/** Traces, budgets and errors in a program with or without an OpenTelemetry SDK of its own. */
import { context, propagation, ROOT_CONTEXT, trace } from '@opentelemetry/api';
import { AsyncLocalStorageContextManager } from '@opentelemetry/context-async-hooks';
import {
  AlwaysOffSampler,
  ParentBasedSampler,
  type ReadableSpan,
  type Sampler,
  TraceIdRatioBasedSampler,
  TracerProvider,
} from '@opentelemetry/sdk-trace';
import { createAgentKey, defineAgent, defineSkill, defineTopic, startAgents } from 'ampmesh';
import { testMesh } from 'ampmesh/testing';
import { describe, expect, onTestFinished, test } from 'vitest';
import * as z from 'zod';
import { nodesAsProcesses } from '../../harness/nodes.ts';

const traceId = 'a'.repeat(32);
const traceparent = `00-${traceId}-${'b'.repeat(16)}-01`;
const show = defineSkill({ name: 'show', description: 'Shows the trace' });
const relay = defineSkill({ name: 'relay', description: 'Relays a call' });
const keyed = defineSkill({ name: 'keyed', description: 'Relays with a key', state: { name: 'relays' } });

const relays = [
  defineAgent({
    name: 'first',
    skills: [relay, keyed].map((skill) => skill.handle((text, self) => self.call(show, text))),
  }),
  defineAgent({
    name: 'last',
    skills: [show.handle((_, __, work) => `${work.traceparent} ${work.tracestate}`)],
  }),
];

/** Registers an SDK for one test, as a program with spans of its own does. */
function registerSdk(sampler?: Sampler): readonly ReadableSpan[] {
  const spans: ReadableSpan[] = [];
  const idle = async () => undefined;
  const processor = { onStart: idle, onEnd: spans.push.bind(spans), forceFlush: idle, shutdown: idle };
  trace.setGlobalTracerProvider(
    new TracerProvider({ spanProcessors: [processor], ...(sampler && { sampler }) }),
  );
  context.setGlobalContextManager(new AsyncLocalStorageContextManager().enable());
  onTestFinished(() => {
    trace.disable();
    context.disable();
  });
  return spans;
}

const inOwnSpan = <Value>(act: () => Promise<Value>) =>
  trace.getTracer('shop').startActiveSpan('own', (span) => act().finally(() => span.end()));

describe.for([
  { setup: 'without an SDK', register: () => undefined },
  { setup: 'with an SDK', register: () => registerSdk() },
])('$setup', ({ register }) => {
  test('a given trace, its sampling decision and a long tracestate reach the last handler', () => {
    register();
    return testMesh(async ({ user, start }) => {
      await start(...relays);
      const tracestate = `one=${'x'.repeat(250)},two=${'y'.repeat(250)}`;

      for (const flags of ['00', '01']) {
        const init = { traceparent: traceparent.replace(/01$/, flags), tracestate };
        const expected = new RegExp(`^00-${traceId}-\\w{16}-${flags} ${tracestate}$`);
        expect(await inOwnSpan(() => user.call(relay, 'a', init))).toMatch(expected);
        expect(await user.call(relay, 'a', { ...init, durable: true })).toMatch(expected);
        expect(await user.call(keyed, 'a', { ...init, key: 'k' })).toMatch(expected);
      }
    });
  });

  test('calls inside one span of the caller each get a budget for a job', () => {
    register();
    return testMesh({ llm: () => 'done' }, async ({ user, start }) => {
      const skills = [show.handle((text, self) => self.llm(text))];
      await start(defineAgent({ name: 'writer', budget: { calls: 1, per: 'job' }, skills }));

      const results = await inOwnSpan(async () => [await user.call(show, 'a'), await user.call(show, 'b')]);
      expect(results).toEqual(['done', 'done']);
    });
  });

  test('the calls that one handler makes share a budget for a job', () => {
    register();
    return testMesh({ llm: () => 'done' }, async ({ user, start }) => {
      const twice = relay.handle(async (text, self) => {
        await self.call(show, text);
        return self.call(show, text).catch(() => 'refused');
      });
      const skills = [show.handle((text, self) => self.llm(text))];
      await start(
        defineAgent({ name: 'boss', skills: [twice] }),
        defineAgent({ name: 'writer', budget: { calls: 1, per: 'job' }, skills }),
      );
      expect(await user.call(relay, 'a')).toBe('refused');
    });
  });

  test('a handler that passes its `traceparent` on keeps each request a job of its own', () => {
    register();
    return testMesh({ llm: () => 'done' }, async ({ user, start }) => {
      const passOn = relay.handle((text, self, work) =>
        self.call(show, text, { traceparent: work.traceparent! }),
      );
      const skills = [show.handle((text, self) => self.llm(text))];
      await start(
        defineAgent({ name: 'boss', skills: [passOn] }),
        defineAgent({ name: 'writer', budget: { calls: 1, per: 'job' }, skills }),
      );

      const results = await inOwnSpan(async () => [await user.call(relay, 'a'), await user.call(relay, 'b')]);
      expect(results).toEqual(['done', 'done']);
    });
  });

  test('events of an agent that started inside a span each get a budget for a job', () => {
    register();
    const news = defineTopic('news');
    return inOwnSpan(() =>
      testMesh({ llm: () => 'read' }, async ({ user, start, logs, until }) => {
        const topics = [news.handle(async (text, self) => self.log(await self.llm(text)))];
        await start(defineAgent({ name: 'reader', budget: { calls: 1, per: 'job' }, topics }));
        for (const text of 'abc') await user.publish(news, text);
        await until(() => logs.length === 3);
        expect(new Set(logs)).toEqual(new Set(['reader: read']));
      }),
    );
  });

  test('a declared error keeps its message and its own fields, whatever their names', () => {
    register();
    class Refused extends Error {
      traceId = 'ours';
      origin = 'Lisbon';
      facts = { traceId: 'ours too' };
    }
    const ship = defineSkill({ name: 'ship', description: 'Ships a parcel', errors: [Refused] });
    const handler = ship.handle(() => Promise.reject(Object.freeze(new Refused('no stamp'))));

    return testMesh(async ({ user, start }) => {
      await start(defineAgent({ name: 'post', skills: [handler] }));
      for (const durable of [false, true]) {
        const error = await user.call(ship, 'a', { durable }).catch((thrown: Refused) => thrown);
        expect(error).toBeInstanceOf(Refused);
        expect(error).toMatchObject({ message: 'no stamp', traceId: 'ours', origin: 'Lisbon' });
        expect(error).toHaveProperty('facts', { traceId: 'ours too' });
      }
    });
  });

  test('whatever a handler throws reaches the caller as its reason', () => {
    register();
    const thrown: Record<string, unknown> = {
      typed: new TypeError('typed'),
      text: 'text',
      null: null,
      plain: Object.assign(Object.create(null), { message: 'plain' }),
    };
    return testMesh(async ({ user, start }) => {
      await start(
        defineAgent({ name: 'thrower', skills: [show.handle((kind) => Promise.reject(thrown[kind]))] }),
      );
      for (const reason of Object.keys(thrown)) {
        await expect(user.call(show, reason)).rejects.toMatchObject({
          code: 'AMP-1407',
          facts: { outcome: 'failed', reason },
        });
      }
    });
  });

  test('a cancelled call throws the caller’s own reason, unchanged', () => {
    register();
    return testMesh(async ({ user, start, sleep }) => {
      const skills = [show.handle((_, self) => self.sleep(9_000).then(() => 'late'))];
      await start(defineAgent({ name: 'slow', skills }));

      const reason = Object.freeze(new Error('the user left'));
      const cancelled = new AbortController();
      const end = user.call(show, 'a', { signal: cancelled.signal }).catch((error: unknown) => error);
      await sleep(1_000);
      cancelled.abort(reason);
      expect(await end).toBe(reason);
    });
  });
});

test('a nested timeout ends at the deadline, with an unknown outcome, although the last worker is frozen', () =>
  testMesh(async ({ user, startOn, freeze }) => {
    await startOn(1, relays[0]!);
    const skills = [show.handle((_, self) => self.sleep(30_000).then(() => 'late'))];
    await startOn(2, defineAgent({ name: 'slow', skills }));

    const startedAt = Date.now();
    const end = user
      .call(relay, 'a', { timeoutMs: 2_000 })
      .catch((error) => ({ error, ms: Date.now() - startedAt }));
    await freeze(2);
    expect(await end).toMatchObject({
      error: { code: 'AMP-1505', facts: { outcome: 'unknown' } },
      ms: 2_000,
    });
  }));

test('a sampler decides about a trace that no SDK has begun, once for all its spans', () => {
  const spans = registerSdk(new ParentBasedSampler({ root: new TraceIdRatioBasedSampler(0.25) }));
  return testMesh({ nodes: 1 }, async ({ user, start }) => {
    const { did } = (await start(...relays))[0]!;
    for (let count = 0; count < 200; count++) {
      await user.agent.calls.call(
        { skill: 'relay', value: 'a', timeoutMs: 5_000 },
        { replicas: () => [{ did }] },
      );
    }

    const traces = [...Map.groupBy(spans, (span) => span.spanContext().traceId).values()];
    expect(new Set(traces.map(({ length }) => length)).size).toBe(1);
    // Five standard deviations on each side.
    expect(Math.abs(traces.length - 50)).toBeLessThan(31);
  });
});

test('an SDK that samples nothing leaves each call a valid trace of its own', () => {
  registerSdk(new AlwaysOffSampler());
  return testMesh(async ({ user, start }) => {
    await start(...relays);
    const ids = [await user.call(relay, 'a'), await user.call(relay, 'b')].map((text) => text.split('-')[1]);
    expect(new Set([...ids, '0'.repeat(32), undefined]).size).toBe(4);
  });
});

test('a program’s exporter gets no input, prompt, reply, key or error text', async () => {
  const spans = registerSdk();
  await testMesh({ llm: () => 'secret reply' }, async ({ user, start, answer }) => {
    const handler = keyed.handle(async (text, self) => {
      await self.llm(text, { system: 'secret system' });
      await self.approval(`Pay ${text}?`);
      throw new Error(`cannot pay ${text}`);
    });
    await start(defineAgent({ name: 'payer', skills: [handler] }));

    const end = inOwnSpan(() => user.call(keyed, 'secret input', { key: 'secret@example.com' })).catch(
      String,
    );
    await answer('approve');
    expect(await end).toContain('cannot pay');
  });

  const exported = spans.map(({ name, attributes, events, status }) => ({
    name,
    attributes,
    events,
    status,
  }));
  expect(exported.map(({ name }) => name)).toContain('own');
  expect(JSON.stringify(exported)).not.toContain('secret');
});

test('one caller’s baggage does not reach the handler of another caller', () => {
  registerSdk();
  return testMesh({ nodes: 1 }, async ({ user, start }) => {
    const read = () => propagation.getActiveBaggage()?.getEntry('tenant')?.value ?? 'none';
    await start(defineAgent({ name: 'worker', skills: [show.handle(read)] }));

    const baggage = propagation.createBaggage({ tenant: { value: 'acme' } });
    await context.with(propagation.setBaggage(ROOT_CONTEXT, baggage), () => user.call(show, 'a'));
    expect(await user.call(show, 'b')).toBe('none');
  });
});

test('with an SDK, a seed still repeats a run exactly', async () => {
  registerSdk();
  const run = () =>
    testMesh({ seed: 7 }, async ({ user, start }) => {
      await start(...relays);
      return [await user.call(relay, 'a'), Math.random()];
    });
  expect(await run()).toEqual(await run());
});

test('over HTTP, fields named as in AG-UI are the skill’s input, and the reply has only the output', async () => {
  const mesh = await nodesAsProcesses().startSome(1);
  onTestFinished(() => mesh.stop());
  const { agentUrl, agentToken, httpUrl, token } = mesh.nodes[0]!;

  const Chat = z.object({
    user: z.string(),
    threadId: z.string(),
    runId: z.string(),
    messages: z.array(z.string()),
  });
  const chat = defineSkill({ name: 'chat', description: 'Chats', input: Chat, output: Chat });
  const spell = defineSkill({ name: 'spell', description: 'Spells a word', stream: true });
  const skills = [
    chat.handle(async (input, self) => ({ ...input, runId: await self.llm('Name the run') })),
    spell.handle(async function* (word, self) {
      yield await self.llm(word);
    }),
  ];
  const [agent] = await startAgents([defineAgent({ name: 'chatter', skills })], {
    llm: () => 'one',
    connect: async () => ({ nodes: [{ url: agentUrl, token: agentToken }], key: await createAgentKey() }),
  });
  onTestFinished(() => agent!.stop());

  const post = (skill: string, body: unknown, accept = 'application/json') =>
    fetch(`${httpUrl}/skills/${skill}`, {
      method: 'POST',
      headers: { authorization: `Bearer ${token}`, 'content-type': 'application/json', accept },
      body: JSON.stringify(body),
    });
  const input = { user: 'ada', threadId: 't', runId: 'one', messages: ['Hello'] };
  expect(await (await post('chat', input)).json()).toEqual({ output: input });

  const events = await (await post('spell', 'a', 'text/event-stream')).text();
  expect(events.match(/^event: .*/gm)).toEqual(['event: item', 'event: done']);
});
