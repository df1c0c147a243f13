/** What an agent sends to a shared model, and how it reads the node's response. */
import { expect, test } from 'vitest';
import type { Agent } from '../../../client/connection/index.ts';
import { callSharedLlm, type LlmRequest } from '../../../client/define/llm/shared-llm.ts';
import { modelHeaders } from '../../../protocol/models/shared-models.ts';
import { partial } from '../../harness/partial.ts';

const models = [
  { name: 'vectors', kind: 'embeddings' },
  { name: 'small', machine: 'attic', price: { in: 1e6, out: 2e6 } },
  { name: 'small', machine: 'cellar', price: { in: 10e6, out: 20e6, cacheRead: 1e6, reasoning: 30e6 } },
];
const answer = { message: { content: 'yes' }, finish_reason: 'stop' };
const billed = { [modelHeaders.bill]: '{"tokens":7,"cost":3}' };

const complete = (choice: object = answer, usage?: object, headers = {}) =>
  Response.json({ choices: [choice], usage }, { headers });
const refuse = (status: number, headers = {}) => new Response('no', { status, headers });

/** Makes a call whose requests get these responses in turn. */
function call(request: Partial<LlmRequest>, ...responses: Response[]) {
  const sent: { headers: Record<string, string>; body: Record<string, unknown> }[] = [];
  const agent = partial<Agent>({
    blobs: { address: () => ({ url: 'http://node.invalid/blobs/', authorization: 'Bearer key' }) },
    async fetch(url: string, { headers, body }: { headers: Record<string, string>; body: string }) {
      if (url.includes('/shared-models')) return Response.json(models);
      sent.push({ headers, body: JSON.parse(body) });
      return responses.shift();
    },
  });
  const reply = callSharedLlm(agent, { prompt: 'Ship?', signal: new AbortController().signal, ...request });
  return { reply, sent };
}

test.each([
  [{}, 'any', undefined, 'team/large'],
  [{ model: 'small', isBackground: true }, 'named', 'background', 'small'],
])(
  'the request %j is checked as %s, has the priority %s, and is answered by %s',
  async (request, checked, priority, model) => {
    const { reply, sent } = call(
      request,
      complete(answer, undefined, { [modelHeaders.model]: 'team%2Flarge' }),
    );
    expect(await reply).toMatchObject({ text: 'yes', model });

    const { headers, body } = sent[0]!;
    expect(body.model).toBe('small');
    expect(headers[modelHeaders.checked]).toBe(checked);
    expect(headers[modelHeaders.priority]).toBe(priority);
  },
);

test.each([
  [400, { type: 'object' }, [true, false]],
  [422, { type: 'object' }, [true, false]],
  [500, { type: 'object' }, [true]],
  [400, undefined, [false]],
])(
  'after the status %i for the schema %j, the requests have a format: %j',
  async (status, schema, formats) => {
    const { reply, sent } = call({ schema }, refuse(status), complete());
    await Promise.allSettled([reply]);
    expect(sent.map(({ body }) => 'response_format' in body)).toEqual(formats);
  },
);

test.each<[number, object, number | undefined]>([
  [408, {}, 0],
  [409, {}, 0],
  [429, { 'retry-after': '3' }, 3_000],
  [500, {}, 0],
  [500, { 'x-should-retry': 'false' }, undefined],
  [404, { 'retry-after': '3' }, undefined],
])('the status %i with the headers %j allows a retry after %s ms', async (status, headers, retryAfterMs) => {
  const error = await call({}, refuse(status, headers)).reply.catch((thrown) => thrown);
  expect(error.code).toBe('AMP-2704');
  expect(error.facts.retryAfterMs).toBe(retryAfterMs);
});

test('a failed call that has used tokens returns its bill together with the error', async () => {
  const { reply } = call({}, refuse(502, billed));
  expect(await reply).toMatchObject({ text: '', tokens: 7, cost: 3, error: { code: 'AMP-2704' } });
});

test.each([
  { message: { content: 'yes', refusal: 'I must not' } },
  { message: { content: ['yes'] } },
  { ...answer, finish_reason: 'content_filter' },
  { ...answer, finish_reason: 'error' },
  {},
])('the choice %j is no answer, but is billed', async (choice) => {
  const { reply } = call({}, complete(choice, { total_tokens: 5 }));
  expect(await reply).toMatchObject({ text: '', tokens: 5, error: { code: 'AMP-2704' } });
});

test.each([
  ['length', true],
  ['stop', false],
])('a reply that ends for the reason %s is cut off: %s', async (reason, isCutOff) => {
  const { reply } = call({}, complete({ ...answer, finish_reason: reason }));
  expect(await reply).toEqual({ model: 'small', text: 'yes', isCutOff });
});

test.each([
  ["the node's bill", billed, { tokens: 7, cost: 3 }],
  ['the prices of the named machine', { [modelHeaders.machine]: 'cellar' }, { tokens: 15, cost: 184 }],
  ["the first machine's prices", {}, { tokens: 15, cost: 20 }],
])('a call is billed by %s, given the headers %j', async (_source, headers, bill) => {
  const usage = {
    prompt_tokens: 10,
    completion_tokens: 5,
    prompt_tokens_details: { cached_tokens: 4 },
    completion_tokens_details: { reasoning_tokens: 2 },
  };
  expect(await call({}, complete(answer, usage, headers)).reply).toMatchObject(bill);
});
