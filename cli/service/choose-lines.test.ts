import { expect, test } from 'vitest';
import { describeNodeLine } from '../../server/service/service-log.ts';
import { chooseLines } from './choose-lines.ts';

const toLine = (record: object) =>
  `2026-01-01T00:00:00.000Z\tnode\t${describeNodeLine(JSON.stringify(record))}`;
const fault = toLine({ msg: 'problem', what: 'The disk is full.' });
const routine = Array.from({ length: 1_000 }, (_, at) =>
  toLine(at % 10 === 0 ? { msg: 'more of the same', kind: 'play', count: at } : { msg: 'decided', at }),
);

test('a fault stays visible behind a thousand routine lines, beside the newest ones', () => {
  expect(chooseLines([fault, ...routine], 100)).toEqual({
    lines: [fault, ...routine.slice(-99)],
    skippedCount: 901,
  });
});

test('a quiet log shows its last lines', () => {
  const lines = Array.from({ length: 150 }, (_, at) => toLine({ msg: 'peer-up', at }));
  expect(chooseLines(lines, 100)).toEqual({ lines: lines.slice(50), skippedCount: 0 });
  expect(chooseLines([], 100)).toEqual({ lines: [], skippedCount: 0 });
});
