/** What the spans of a team of three levels show about each of its faults. `python/tests/test_spans.py` does the same. */
import { trace } from '@opentelemetry/api';
import { expect, test } from 'vitest';
import type { CallInit } from '../../../client/define/index.ts';
import { AmpError, defineAgent, defineSkill, defineTopic } from '../../../index.ts';
import type { Usage } from '../../../protocol/models/thinking.ts';
import { readTrace, testMesh } from '../../../testing/index.ts';
import { answer, createPricer, desk, helpers, price, quote } from './quote-team.ts';
import { listHolders, pathOf, sumTokens, toOtlpLines, useSdk } from './recorded-spans.ts';

const spans = useSdk();
const named = (name: string) => spans.filter((span) => span.name === name);
const llm = async (request: Parameters<typeof answer>[0]) => ({
  text: await answer(request),
  tokens: 1_000,
  cost: 0.25,
});

async function play(order: string, system?: string, init: CallInit = {}) {
  let usage: Usage | undefined;
  const onUsage = (given: Usage) => {
    usage = given;
  };

  const result = await testMesh({ nodes: 2, llm }, async (mesh) => {
    await mesh.start(desk, ...helpers, createPricer(system));
    return mesh.user
      .call(quote, order, { showTexts: true, onUsage, ...init })
      .catch((error: AmpError) => error);
  });
  return { result, usage };
}

const listPricingCalls = () =>
  named('chat default').filter((span) => pathOf(spans, span).includes('invoke_agent pricer price'));

test('a request is one tree of agents and LLM calls, whose tokens add up to the bill', async () => {
  const { result, usage } = await play('bolt,nut');

  expect(result).toBe('6');
  expect(new Set(spans.map((span) => pathOf(spans, span)[0]))).toEqual(new Set(['call quote']));
  expect(new Set(spans.map(({ traceId }) => traceId)).size).toBe(1);
  expect(pathOf(spans, listPricingCalls()[0]!)).toEqual([
    'call quote',
    'invoke_agent desk quote',
    'coalition',
    expect.stringMatching(/^invoke_agent res\d research$/),
    'call price',
    'invoke_agent pricer price',
    'chat default',
  ]);
  expect(pathOf(spans, named('invoke_agent rev1 onBallot')[0]!).at(-2)).toBe('vote');
  expect(named('chat default')).toHaveLength(7);
  expect(usage).toMatchObject({ calls: 7, tokens: sumTokens(spans) });
  expect(spans.filter(({ attributes }) => attributes['ampmesh.texts'] !== 'shown')).toEqual([]);
});

test('the tree shows a changed prompt and the first wrong value', async () => {
  expect((await play('bolt,nut', 'You price in cents.')).result).toBe('600');

  const [first] = spans.filter(({ attributes }) =>
    /300/.test(`${attributes['output.value']} ${attributes['gen_ai.output.messages']}`),
  );
  expect(first).toBe(listPricingCalls()[0]);
  expect(first!.attributes['gen_ai.system_instructions']).toContain('You price in cents.');
  expect(named('invoke_agent pricer price')[0]!.attributes).toMatchObject({ 'output.value': '300' });
});

test('a refused reply and its correction are two spans', async () => {
  await play('bolt', 'You price in euros. Explain first.');

  const [refused, corrected] = listPricingCalls().map(({ attributes }) => attributes);
  expect(refused!['gen_ai.output.messages']).toContain('Let me think about it.');
  expect(refused).not.toHaveProperty(['ampmesh.after_refused_reply']);
  expect(corrected).toMatchObject({ 'ampmesh.after_refused_reply': true });
});

test('a slow model is a slow `chat` span', async () => {
  await play('bolt,slowgear');

  const slow = named('chat default').filter(({ startMs, endMs }) => endMs - startMs > 11_000);
  expect(listHolders(slow, 'slowgear')).toEqual(['chat default']);
  expect(named('invoke_agent pricer price')[0]!.attributes['ampmesh.queued_ms']).toBe(0);
});

test('a handler that hangs shows before the deadline, and the timeout names it', async () => {
  const { result } = await play('bolt,lockedpin', undefined, { timeoutMs: 40_000 });

  expect(result).toMatchObject({
    code: 'AMP-1505',
    what: expect.stringContaining('pricer was still working on price'),
  });
  const [sign] = named('still running: pricer price');
  expect(sign!.attributes['input.value']).toBe('lockedpin');
  expect(named('call quote')[0]!.endMs - sign!.endMs).toBeGreaterThan(25_000);
  expect(named('invoke_agent pricer price').at(-1)!.attributes).toMatchObject({ 'ampmesh.cancelled': true });
});

test('a timeout names no agent whose work has ended', async () => {
  const late = quote.handle(async (item, self) => {
    await self.call(price, item);
    return new Promise<string>(() => undefined);
  });

  await testMesh({ llm }, async (mesh) => {
    await mesh.start(defineAgent({ name: 'desk', skills: [late] }), createPricer());
    const calling = mesh.user.call(quote, 'slowgear', { timeoutMs: 20_000 });
    await expect(calling).rejects.toMatchObject({
      what: 'desk did not finish quote: it took more than 20000 ms.',
    });
  });
});

test('a failure names its class and its trace, and the span has its line', async () => {
  const { result } = await play('bolt,washer');

  const [failed] = named('invoke_agent pricer price').filter(({ attributes }) => attributes['error.type']);
  expect(result).toMatchObject({
    what: expect.stringContaining('RangeError: washer'),
    facts: { traceId: failed!.traceId },
  });
  expect(failed!.details).toMatch(/quote-team\.ts:\d+/);
});

test('without an SDK, an error has the trace id that the handler saw', async () => {
  trace.disable();
  let seen: string | undefined;
  const broken = price.handle((_item, _self, work) => {
    seen = work.traceparent;
    throw new Error('no price');
  });

  await testMesh(async (mesh) => {
    await mesh.start(defineAgent({ name: 'pricer', skills: [broken] }));
    const error = await mesh.user.call(price, 'bolt').catch((thrown: unknown) => thrown);
    expect(error instanceof AmpError && error.facts.traceId).toBe(seen!.slice(3, 35));
  });
  expect(spans).toEqual([]);
});

test('a declined bid is marked', async () => {
  await play('bolt');

  const declined = spans.filter(({ attributes }) => attributes['ampmesh.declined'] === true);
  expect(declined.map(({ name }) => name)).toEqual(['invoke_agent res3 onBid']);
});

test.each([
  ['no instrumentation', {}, ['invoke_agent clerk explain', 'framework', 'chat scripted']],
  [
    'its own span of the call',
    { 'gen_ai.usage.input_tokens': 1_000 },
    ['invoke_agent clerk explain', 'framework'],
  ],
])(
  'a framework with %s is a child of its handler, and its tokens count once',
  async (_, attributes, path) => {
    const explain = defineSkill({ name: 'explain', description: 'Explains', readOnly: true });
    const handler = explain.handle((content, self) =>
      trace.getTracer('a framework').startActiveSpan('framework', { attributes }, async (span) => {
        const { baseURL, fetch } = self.modelClient();
        const body = JSON.stringify({ model: 'scripted', messages: [{ role: 'user', content }] });
        const response = await fetch(`${baseURL}/chat/completions`, { method: 'POST', body });
        return response.text().finally(() => span.end());
      }),
    );

    await testMesh({ llm }, async (mesh) => {
      await mesh.start(defineAgent({ name: 'clerk', skills: [handler] }));
      await mesh.user.call(explain, 'bolt');
    });

    expect(pathOf(spans, spans[0]!)).toEqual(['call explain', ...path]);
    expect(sumTokens(spans)).toBe(1_000);
  },
);

test('a reaction begins a trace that names its chain, and shows no texts', async () => {
  const news = defineTopic('news');
  const listener = defineAgent({
    name: 'listener',
    topics: [news.handle((text, self) => self.llm(String(text)))],
  });
  const publisher = defineAgent({
    name: 'desk',
    skills: [quote.handle((text, self) => self.publish(news, text).then(() => 'sent'))],
  });

  await testMesh({ llm }, async (mesh) => {
    await mesh.start(listener, publisher);
    await mesh.user.call(quote, 'bolt', { showTexts: true });
    await mesh.sleep(1_000);
  });

  expect(pathOf(spans, named('chat default')[0]!)).toEqual(['invoke_agent listener topics', 'chat default']);
  expect(named('invoke_agent listener topics')[0]!.attributes['ampmesh.chain.depth']).toBe(1);
  expect(listHolders(spans, 'bolt')).toEqual(['invoke_agent desk quote']);
});

async function record() {
  await play('bolt,nut', 'You price in cents.');
  return readTrace(toOtlpLines(spans));
}

test('a trace replays its request without an LLM, with the same bill', async () => {
  const replay = await record();

  await testMesh({ replay }, async (mesh) => {
    await mesh.start(desk, ...helpers, createPricer('You price in cents.'));
    const bills: Usage[] = [];
    const output = await mesh.user.call(quote, replay.input(quote), {
      onUsage: (usage) => bills.push(usage),
    });
    expect([output, replay.output(quote)]).toEqual(['600', '600']);
    expect(bills).toMatchObject([{ calls: 7, tokens: 7_000, cost: 1.75 }]);
  });
});

test('a stand-in returns the recorded outputs of an agent that does not run', async () => {
  const replay = await record();

  await testMesh({ replay }, async (mesh) => {
    await mesh.start(desk, ...helpers, defineAgent({ name: 'pricer', skills: [replay.standIn(price)] }));
    expect(await mesh.user.call(quote, 'bolt,nut')).toBe('600');
    await expect(mesh.user.call(price, 'screw')).rejects.toThrow('no output of price for "screw"');
  });
});

test('a replay fails at the first prompt that differs, although a handler catches its error', async () => {
  const replay = await record();

  const replaying = testMesh({ replay }, async (mesh) => {
    await mesh.start(desk, ...helpers, createPricer('You price in euros.'));
    await Promise.allSettled([mesh.user.call(quote, 'bolt,nut')]);
  });

  await expect(replaying).rejects.toThrow(/system prompt differs .* character 14\..*in euros.*in cents/);
});

test('a recording that cannot be replayed is refused', async () => {
  await play('bolt', undefined, { showTexts: false });
  const lines = toOtlpLines(spans);
  const other = lines.replaceAll(spans[0]!.traceId, '7'.repeat(32));

  expect(() => readTrace(lines)).toThrow('The spans have no texts');
  expect(() => readTrace(`${lines}\n${other}`)).toThrow('2 traces');
  expect(() => readTrace(lines, '8'.repeat(32))).toThrow('no spans of the trace');
  expect(() => readTrace('spans.json')).toThrow('not its path');
  expect(() => readTrace('{"data": [], "next_cursor": "U3Bhbg=="}')).toThrow('one page');
});
