/** Which records `POST /skill-records/reset` selects. */
import type { RequestHandler } from 'express';
import { expect, test, vi } from 'vitest';
import { serveSkillRecords } from '../../../node/http/skill-record-routes.ts';
import { partial } from '../../harness/partial.ts';

const anns = { kind: 'skill', name: 'draft', environment: '', agent: 'did:key:ann', agentName: 'ann' };
const bens = { ...anns, agent: 'did:key:ben', agentName: 'ben' };
const annsVote = { ...anns, kind: 'vote' };
const annsStaging = { ...anns, environment: 'staging' };

function postReset(body: object) {
  const reset = vi.fn();
  const answer = vi.fn();
  const routes = new Map<string, RequestHandler<Record<string, string>>>();
  serveSkillRecords(
    partial({
      listSkillRecords: () => [anns, bens, annsVote, annsStaging],
      learning: { ratings: { reset } },
    }),
    (route, ...handlers) => routes.set(route, handlers.at(-1)!),
    answer,
  );

  routes.get('POST /skill-records/reset')!(partial({ body }), partial({}), vi.fn());
  return { answered: answer.mock.lastCall?.[0], resets: reset.mock.calls };
}

test.for([
  [{ name: 'draft' }, [anns, bens, annsVote], undefined],
  [{ name: 'draft~staging' }, [annsStaging], undefined],
  [{ name: 'draft', kind: 'vote' }, [annsVote], undefined],
  [{ name: 'draft', agent: 'ann' }, [anns, annsVote], anns.agent],
  [{ name: 'draft', agent: bens.agent }, [bens], bens.agent],
] as const)('%j resets and returns only the matching records', ([body, records, agent]) => {
  const { answered, resets } = postReset(body);

  expect(answered).toEqual({ ok: true, value: { reset: records } });
  expect(resets).toEqual(records.map((record) => [record, agent]));
});

test.for([
  { name: 'review' },
  { name: 'draft', agent: 'eve' },
  { name: 'draft', agent: 'ben', kind: 'vote' },
  { name: 'draft', agnet: 'ann' },
])('%j is refused, and resets nothing', (body) => {
  expect(postReset(body)).toMatchObject({ answered: { ok: false }, resets: [] });
});
