/** How an agent replaces its own claim, also after it has moved to a node that lacks its last writes. */
import { EventEmitter } from 'node:events';
import { expect, test, vi } from 'vitest';
import type { Agent } from '../../../client/connection/index.ts';
import { OwnClaims, type PlanReplacement } from '../../../client/define/graph/own-claims.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { pass, useFakeTime } from '../../harness/fake-time.ts';
import { partial } from '../../harness/partial.ts';

useFakeTime();

interface StoredClaim {
  readonly id: string;
  readonly author: string;
  readonly identity?: string;
  readonly body: { readonly value: unknown };
}

interface NodeRequest {
  readonly type: string;
  readonly entity: string;
  readonly retracts?: readonly string[];
  readonly claim: { readonly id: string; readonly value: unknown };
  readonly filter: { readonly ids?: readonly string[]; readonly after?: string };
}

const keepRepeat: PlanReplacement = async (_own, [same]) => ({ same, endsClaims: undefined });

/** The agent `ada` of the identity `team`, at a node that returns one claim per page. */
function openAgent(claims: StoredClaim[] = []) {
  const node = { claims, writes: [] as string[], refusals: new Map<string, AmpError>() };
  const events = new EventEmitter();

  async function askNode({ type, entity, claim, filter, retracts = [] }: NodeRequest) {
    if (type === 'query') {
      const start = node.claims.findIndex(({ id }) => id === filter.after) + 1;
      const found = node.claims.slice(start).filter(({ id }) => filter.ids?.includes(id) ?? true);
      return { items: found.slice(0, 1), explain: { isCut: found.length > 1 } };
    }

    const value = claim?.value ?? node.claims.find(({ id }) => id === entity)?.body.value;
    const refusal = node.refusals.get(`${type} ${value}`);
    if (refusal) throw refusal;

    node.writes.push(`${type} ${value}`);
    if (type === 'retract') node.claims = node.claims.filter(({ id }) => id !== entity);
    else node.claims = [...node.claims, { id: `ada/${claim.id}`, author: 'ada', body: claim }];

    for (const { id, body } of node.claims) {
      if (retracts.includes(id)) node.writes.push(`retract ${body.value}`);
    }
    node.claims = node.claims.filter(({ id }) => !retracts.includes(id));
    return { items: [{ entity: entity ?? `ada/${claim.id}` }] };
  }

  function on(name: string, listener: () => void) {
    events.on(name, listener);
    return () => events.off(name, listener);
  }

  function moveTo(known: StoredClaim[]): void {
    events.emit('down');
    node.claims = known;
    node.writes = [];
  }

  const listAgents = async () => [{ identity: 'team' }];
  const agent = partial<Agent>({ did: 'ada', isUp: true, askNode, on, listAgents });
  const own = new OwnClaims(agent, new AbortController().signal, () => undefined);
  const state = (value: string, expiresInMs?: number) =>
    own.replace({ subject: 'door', predicate: 'state', text: value, value, expiresInMs }, keepRepeat);
  return { agent, node, own, state, moveTo };
}

test('a new value and the retraction of the old one are one request', async () => {
  const { agent, node, state } = openAgent([{ id: 'ada/1', author: 'ada', body: { value: 'shut' } }]);
  const askNode = vi.spyOn(agent, 'askNode');
  await state('open');

  expect(node.writes).toEqual(['claim open', 'retract shut']);
  expect(askNode.mock.lastCall).toMatchObject([{ type: 'claim', retracts: ['ada/1'] }]);
});

test("a claim replaces those of the agent's other instances on every page, and no other", async () => {
  const { node, state } = openAgent([
    { id: 'bo/1', author: 'bo', body: { value: 'anonymous' } },
    { id: 'cy/1', author: 'cy', identity: 'rivals', body: { value: 'foreign' } },
    { id: 'di/1', author: 'di', identity: 'team', body: { value: 'shared' } },
  ]);
  await state('open');
  expect(node.writes).toEqual(['claim open', 'retract shared']);
});

test.each([
  ['shut', ['claim open', 'claim shut', 'retract open']],
  ['open', ['claim open', 'claim open', 'retract open']],
])(
  'a node that lacks the last claim gets it, before the new claim "%s" replaces it',
  async (value, writes) => {
    const { node, state, moveTo } = openAgent();
    const first = await state('open');
    moveTo([]);

    expect(await state(value)).not.toBe(first);
    expect(node.writes).toEqual(writes);
  },
);

test('a node that has the last claim gets no write for a repeat', async () => {
  const { node, state, moveTo } = openAgent();
  const first = await state('open');
  moveTo(node.claims);

  expect(await state('open')).toBe(first);
  expect(node.writes).toEqual([]);
});

type Opened = ReturnType<typeof openAgent>;

test.each<[string, (opened: Opened, id: string) => unknown]>([
  ['has expired', () => pass(1_000)],
  ['was retracted', ({ own }, id) => own.noteEnded(id)],
  ['has another author', ({ agent }) => Object.assign(agent, { did: 'bo' })],
  ['was erased', ({ node }) => node.refusals.set('claim open', new AmpError('AMP-1705', 'It is erased.'))],
])('a claim that %s does not return after a move', async (_state, end) => {
  const opened = openAgent();
  await end(opened, await opened.state('open', 1_000));
  opened.moveTo([]);

  await opened.state('shut');
  expect(opened.node.writes).toEqual(['claim shut']);
});

test('a replaced claim that the next node still shows is retracted again, and is not kept as a repeat', async () => {
  const { node, state, moveTo } = openAgent();
  await state('open');
  const replaced = node.claims;
  await state('shut');
  moveTo([...replaced, ...node.claims]);

  await state('open');
  expect(node.writes).toEqual(['retract open', 'claim open', 'retract shut']);
});

test.each([
  ['AMP-1706', 'fulfilled'],
  ['AMP-1212', 'rejected'],
] as const)(
  'if a retraction fails with %s, its write is %s, and the next write runs',
  async (code, status) => {
    const { node, state } = openAgent();
    await state('open');
    node.claims.push({ id: 'ada/2', author: 'ada', body: { value: 'ajar' } });
    node.refusals.set('retract ajar', new AmpError(code, 'It is refused.'));

    const [second] = await Promise.allSettled([state('open'), state('locked')]);
    expect(second.status).toBe(status);
    expect(node.writes).toContain('claim locked');
  },
);
