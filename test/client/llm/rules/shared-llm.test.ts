/** What an agent sends to a shared model, and how it reads the node's response. */
import { expect, test } from 'vitest';
import type { Agent } from '../../../../client/connection/index.ts';
import { callSharedLlm, type LlmRequest } from '../../../../client/define/llm/shared-llm.ts';
import { modelHeaders } from '../../../../protocol/models/shared-models.ts';
import { partial } from '../../../harness/partial.ts';

const models = [
  { name: 'vectors', kind: 'embeddings' },
  { name: 'small', machine: 'attic', isHosted: false },
  { name: 'small', machine: 'cellar', isHosted: true },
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
  const asked = { prompt: 'Ship?', signal: new AbortController().signal, ...request };
  const reply = callSharedLlm(agent, asked, { agent: 'desk', isBackground: request.isBackground });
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
    expect(body.model).toBe('model' in request ? 'small' : '');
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
  expect(await reply).toMatchObject({ tokens: 7, cost: 3, error: { code: 'AMP-2704' } });
});

test.each([
  ['length', true],
  ['stop', false],
])('a reply that ends for the reason %s is cut off: %s', async (reason, isCutOff) => {
  const { reply } = call({ model: 'small' }, complete({ ...answer, finish_reason: reason }));
  expect(await reply).toMatchObject({ model: 'small', text: 'yes', isCutOff });
});

test.each([
  ['attic', { tokens: 7, cost: 3 }, { tokens: 7, cost: 3 }],
  ['attic', { tokens: 7 }, { tokens: 7, cost: 0 }],
  ['cellar', { tokens: 7, cost: 3 }, { tokens: 7, cost: 3, unstated: [] }],
  ['cellar', { tokens: 7 }, { tokens: 7, unstated: ['cost'] }],
])(
  'a call at the machine %s, for which the node states %j, is billed as %j',
  async (machine, stated, bill) => {
    const headers = { [modelHeaders.machine]: machine, [modelHeaders.bill]: JSON.stringify(stated) };
    const { tokens, cost, unstated } = await call({ model: 'small' }, complete(answer, undefined, headers))
      .reply;
    expect({ tokens, cost, unstated }).toEqual(bill);
  },
);
