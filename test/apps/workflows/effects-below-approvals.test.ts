/** A side effect below an approval waits for it, or says that it need not. */
import { expect, test } from 'vitest';
import { checkFlow } from '../../../apps/workflows/index.ts';

const approve = { person: 'Restart?' };
const restart = { ask: 'Restart it', does: 'restart' };
const choice = { ...approve, options: ['now', 'never'] };
const look = { ask: 'Look at the load' };

test.for([
  ['below an approval', { approve, restart }],
  ['that waits only for another step', { look, approve, restart: { ...restart, after: 'look' } }],
  ['beside a step that waits', { approve, look: { ...look, after: 'approve' }, restart }],
  ['that ignores which option was chosen', { approve: choice, restart: { ...restart, after: 'approve' } }],
  ['of a call', { approve, restart: { call: 'restart' } }],
] as const)('a side effect %s is an error of the file, but not of a stored run', ([, steps]) => {
  expect(() => checkFlow({ steps })).toThrow(
    expect.objectContaining({ mistakes: [expect.objectContaining({ path: ['steps', 'restart'] })] }),
  );
  expect(checkFlow({ steps }, { isStored: true }).steps).toHaveLength(Object.keys(steps).length);
});

test.for([
  ['with `after: []`', { approve, restart: { ...restart, after: [] } }],
  ['that waits', { approve, restart: { ...restart, after: 'approve' } }],
  [
    'that waits through another step',
    { approve, look: { ...look, after: 'approve' }, restart: { ...restart, after: 'look' } },
  ],
  ['that reads the answer', { approve, restart: { ...restart, if: 'approve is approved' } }],
  ['that gets the chosen option', { approve: choice, restart: { ...restart, with: 'approve' } }],
  ['above the approval', { restart, approve }],
] as const)('a side effect %s is accepted', ([, steps]) => {
  expect(checkFlow({ steps }).steps).toHaveLength(Object.keys(steps).length);
});
