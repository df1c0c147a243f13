/** `doctor` warns at 80 % of a limit that counts a lifetime. */
import { expect, test } from 'vitest';
import { findNearLimits } from '../../../node/maintenance/lifetime-limits.ts';
import { partial } from '../../harness/partial.ts';

function listWarnings({
  operatorChanges = 0,
  removals = 0,
  releases = 0,
  documentPercent = 0,
  agentPercent = 0,
}) {
  const record = { space: 'lab', removed: new Array(removals), policy: { released: new Array(releases) } };
  const documents = { measure: () => [{ name: 'notes', share: documentPercent / 100 }] };

  return findNearLimits(
    partial({
      local: { registryShare: agentPercent / 100 },
      tokens: { operators: { records: new Array(operatorChanges) } },
      spaces: { records: () => [record, { ...record, closed: true }] },
      graphUpkeep: { spaces: [{ id: 'lab', classic: { measureSets: () => [] }, documents }] },
    }),
  );
}

test.each([
  ['operatorChanges', 800],
  ['removals', 800],
  ['releases', 400],
  ['documentPercent', 80],
  ['agentPercent', 80],
])('%s give a warning from %i on', (name, count) => {
  expect(listWarnings({ [name]: count - 1 })).toEqual([]);
  expect(listWarnings({ [name]: count })).toMatchObject([{ kind: 'limit' }]);
});
