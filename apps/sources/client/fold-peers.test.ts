import { expect, test } from 'vitest';
import type { SourceRecord } from '../../../protocol/sources/index.ts';
import type { SourceAnswer } from './ask-source.ts';
import { foldPeers } from './fold-peers.ts';

function fold(
  recordsOf: (host: number) => SourceRecord[],
  more: (host: number) => Partial<SourceAnswer> = () => ({}),
) {
  const answers = Array.from({ length: 20 }, (_, host): SourceAnswer => {
    const machine = { node: `${host}`, name: `n${host}`, labels: [] };
    const placement = {
      name: 'df',
      source: 'df',
      machine,
      peerKey: 'df',
      peer: { source: 'df', machine: machine.name },
    };
    return {
      name: 'df',
      placement,
      records: recordsOf(host),
      passages: [],
      passageCounts: new Map(),
      notices: [],
      ...more(host),
    };
  });
  const folded = foldPeers(answers);
  return { records: folded.flatMap(({ records }) => records), omission: folded[0]!.omission };
}

test('the one full disk comes first, although every machine has other numbers', () => {
  const { records, omission } = fold((host) => [
    { text: `/dev/sda1 80G ${host === 13 ? 100 : 20 + host}% /`, score: 1 },
  ]);
  expect(records[0]).toMatchObject({ text: '/dev/sda1 80G 100% /', spread: '1 of 20 machines: n13' });
  expect(omission).toContain('16 further findings');
});

test('two releases stay apart, and request ids do not', () => {
  const { records } = fold((host) => [
    { text: `started release rel-${host < 6 ? 4418 : 4417}`, isLog: true },
    { text: `req-9000${host} timed out`, isLog: true },
  ]);
  expect(records.map(({ text, spread }) => `${text}: ${spread}`).sort()).toEqual([
    'req-90000 timed out: all 20 machines that answered',
    'started release rel-4417: 14 of 20 machines: not n[0-5]',
    'started release rel-4418: 6 of 20 machines: n[0-5]',
  ]);
});

test('a machine that has not read everything is not said to lack a line', () => {
  const { records } = fold(
    (host) => (host < 2 ? [] : [{ text: 'loaded cfg-20931', isLog: true }]),
    (host) => ({ notices: host === 1 ? ['The time ran out.'] : [] }),
  );
  expect(records).toMatchObject([{ spread: '18 of 20 machines: not n0; data is missing on n1' }]);
});

test('a private source does not show in the count of open ones', () => {
  const { records } = fold(
    () => [{ text: 'loaded cfg-20931', isLog: true }],
    (host) => (host === 5 ? { privateOwner: { agent: 'did', epoch: 0 } } : {}),
  );
  expect(records.map(({ spread }) => spread)).toEqual(['all 19 machines that answered', undefined]);
});

test('a machine that has run both releases counts for both', () => {
  const { records } = fold((host) =>
    [4417, ...(host < 6 ? [4418] : [])].map((release) => ({ text: `started rel-${release}`, isLog: true })),
  );
  expect(records.map(({ spread }) => spread)).toEqual([
    'all 20 machines that answered',
    '6 of 20 machines: n[0-5]',
  ]);
});

test('a variant of a change names the machines with the other variants', () => {
  const { records } = fold((host) =>
    host < 3
      ? [{ text: `[exec-${host === 0 ? 12 : 13}] loaded certificates`, change: 'New', isLog: true }]
      : [],
  );
  expect(records.map(({ spread }) => spread)).toContain('1 of 20 machines: n0; with other values on n1, n2');
});
