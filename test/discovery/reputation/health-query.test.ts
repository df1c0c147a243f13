/** What the query `health` explains to a requester, besides the health of the workers. */
import { expect, test } from 'vitest';
import { answerHealth } from '../../../node/runtime/messaging/list-health.ts';
import { localAgent, openLoneCore } from '../../harness/lone-core.ts';
import { partial } from '../../harness/partial.ts';

const bidders = { goal: 'Write a poem', skill: 'draft', agents: ['did:key:ben'] };
const inAuction = { ...bidders, auction: 'first' };
const trusts = [bidders];

/** The stand-ins return their arguments. */
const experience = {
  health: { list: () => [] },
  listTrusts: (goal: string, skill: string, agents: string[]) => [{ goal, skill, agents }],
  assessBidders: (_asker: unknown, asked: object) => ({ ratings: [asked] }),
};

function ask(filter: object, asker = localAgent(1)) {
  const parts = { core: openLoneCore().core, experience };
  return answerHealth(partial(parts), asker, partial({ filter: { kinds: [], ...filter } }));
}

test.for([
  ['nothing without a request', {}, undefined],
  ['the trust in bidders', { bidders }, { trusts }],
  ['their ratings only in an auction', { bidders: inAuction }, { trusts, ratings: [inAuction] }],
  ['pass rates without any bidders', { passRatesOf: 'draft' }, { tallies: [] }],
] as const)('the reply explains %s', ([, filter, explain]) => {
  expect(ask(filter)).toEqual({ ok: true, value: { items: [], explain } });
});

test('a guest learns nothing about the bidders', () => {
  const guest = localAgent(1, 'guest', { link: { access: { limits: {} } } });

  expect(ask({ bidders: inAuction }, guest)).toEqual({ ok: true, value: { items: [] } });
});
