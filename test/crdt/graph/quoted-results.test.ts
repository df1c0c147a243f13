/** Which results of ended calls are erased together with a claim. */
import { expect, test, vi } from 'vitest';
import { redactClaim } from '../../../protocol/queue/keyed/redact-claim.ts';
import { standInDid } from '../../../sim/discovery/stand-ins.ts';
import { partial } from '../../harness/partial.ts';

const entity = `${standInDid(1)}/c`;
const claim = { id: entity, text: 'The door code', value: { pin: 4711, floor: 123, keepers: ['Zoe', null] } };

function isResultErased(kind: string, recorded: object, result: unknown): boolean {
  const about = { kind, name: '', order: 1, at: 1, by: 'ann' };
  const payload = { value: JSON.stringify({ about, value: recorded }) };
  const savePayload = vi.fn();
  const queue = {
    name: 'calls',
    find: () => ({ id: 'call', endedAt: 1, checkpoints: [], attempts: [{ end: 'done', fencing: 1 }] }),
    steps: {
      scanAll: () => [{ call: 'call', payload }],
      list: () => [],
      readErased: () => ({}),
      removeErased: vi.fn(),
    },
    rows: {
      readPayload: () => ({ value: JSON.stringify({ value: result }) }),
      savePayload,
      removePayload: vi.fn(),
      removeEnded: vi.fn(),
      saveEnded: vi.fn(),
      markErasure: vi.fn(),
    },
  };

  redactClaim([partial(queue)], { space: 'commons', entity }, partial({ listChildren: () => [] }), 2);
  return savePayload.mock.calls.length > 0;
}

test.for([
  ['goes if it quotes the text', 'The door code', true],
  ['goes if it quotes a text in the value', 'Ask Zoe', true],
  ['goes if it quotes a number of four digits', 4711, true],
  ['stays if it shares only a shorter number', 123, false],
  ['stays if it quotes nothing', null, false],
] as const)('the result of a call that has read the claim %s', ([, result, isErased]) => {
  expect(isResultErased('graph.query', [claim], result)).toBe(isErased);
  expect(isResultErased('graph.get', { claim }, result)).toBe(isErased);
});

test.for([
  ['graph.set', true],
  ['graph.get', true],
  ['graph.relate', false],
] as const)('a step %s that shows only the claim’s id costs the call its result: %s', ([kind, isErased]) => {
  expect(isResultErased(kind, { id: entity }, 'done')).toBe(isErased);
});
