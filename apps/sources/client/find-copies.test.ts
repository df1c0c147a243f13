import { expect, test } from 'vitest';
import type { Part } from './collect-parts.ts';
import { describeCopies, leaveOutServerCopies } from './find-copies.ts';

function toPart(machine: string, source: string, isServeOnly: boolean): Part {
  const from = { machine, source, address: { placement: { machine: { isServeOnly } } } };
  const reply = { result: { columns: [], rows: [['1']] }, identities: [{ table: 'items', id: machine }] };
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
