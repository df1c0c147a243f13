import { expect, test } from 'vitest';
import type { Part } from './collect-parts.ts';
import { describeCopies, leaveOutServerCopies, noteCommonAncestors } from './find-copies.ts';

function toPart(machine: string, source: string, isServeOnly: boolean, identity: object = {}): Part {
  const from = { machine, source, address: { placement: { machine: { isServeOnly } } } };
  const reply = {
    result: { columns: [], rows: [['1']] },
    identities: [{ table: 'items', id: machine, ...identity }],
  };
  return { from, reply, rowCount: 1 } as unknown as Part;
}

test.each([true, false])(
  'copies within a machine are its own gap only if it is serve-only: %s',
  (isServeOnly) => {
    const parts = leaveOutServerCopies([
      toPart('web1', 'a', isServeOnly),
      toPart('web1', 'b', isServeOnly),
      toPart('web2', 'a', true),
    ]);

    expect(parts.map(({ gap }) => gap !== undefined)).toEqual([isServeOnly, isServeOnly, false]);
    expect(describeCopies(parts)).toHaveLength(isServeOnly ? 0 : 1);
  },
);

test.each([
  ['shards from one image', { head: 'a' }, { head: 'b' }, false],
  ['projects from one starter', { head: 'a', ancestors: ['s'] }, { head: 'b', ancestors: ['s'] }, false],
  ['two shares of one server', { head: 'a' }, { head: 'a' }, true],
  ['a server and a standby', { head: 'a' }, {}, true],
  ['clones of which one is ahead', { head: 'a' }, { head: 'b', ancestors: ['a'] }, true],
])('%s are told from copies', (_, first, other, areCopies) => {
  for (const pair of [
    [first, other],
    [other, first],
  ]) {
    const parts = pair.map((identity, at) => toPart(`db${at}`, 'shop', true, { id: 'image', ...identity }));
    expect(describeCopies(parts)).toHaveLength(Number(areCopies));
    expect(noteCommonAncestors([parts])).toHaveLength(Number(!areCopies));
    expect(leaveOutServerCopies(parts).map(({ gap }) => gap !== undefined)).toEqual([false, areCopies]);
  }
});
