/** One table of scenarios against both clients and a thin agent, in virtual time. */
import { beforeAll, beforeEach, expect, test, vi } from 'vitest';
import { methods, omittedMethods } from '../../../client/thin/index.ts';
import { openSharedVenv } from '../venv.ts';
import { listDifferences, playRow } from './play-row.ts';
import { rows, withoutRow } from './rows.ts';

let venv: string;

beforeAll(async () => {
  venv = (await openSharedVenv()).folder;
}, 300_000);
beforeEach(() => void vi.stubEnv('VIRTUAL_ENV', venv));

test.each(rows.map((row) => [row.name, row] as const))('the clients agree: %s', (_, row) => {
  const typescript = playRow('player.ts', row);
  const python = playRow('player.py', row);

  expect.soft(typescript.results.join(' ')).toMatch(row.expected);
  expect(listDifferences(typescript, python)).toEqual([]);
  expect(python.results).toEqual(typescript.results);
  expect(python.results).toHaveLength(row.uses.length);

  const thin = playRow('thin-player.ts', row);
  expect(listDifferences(typescript, thin, 'thin')).toEqual([]);
  expect(thin.results).toEqual(typescript.results);
});

test.each(['a coalition with side effects whose winner crashes', 'a coalition whose winner freezes'])(
  'without verdicts, Python differs: %s',
  (name) => {
    const row = rows.find((row) => row.name === name)!;
    const differences = listDifferences(
      playRow('player.ts', row),
      playRow('player_without_verdicts.py', row),
    );

    expect(differences).toContainEqual(expect.stringContaining('only Python: lead logs: result'));
  },
);

test.each(['player.ts', 'player.py'])('each method that %s could use has a row', (player) => {
  const [listed] = playRow(player, { name: 'members', uses: ['members'], expected: /./ }).results;
  const members = listed!.replaceAll(/_(\w)/g, (_, letter) => letter.toUpperCase()).split(',');
  const covered = [
    'graph',
    'traces',
    ...rows.flatMap(({ uses }) => uses),
    ...Object.values(withoutRow).flat(),
  ];

  expect(members).toEqual(expect.arrayContaining(['formCoalition', 'graph.claim']));
  expect(members.filter((name) => !covered.includes(name))).toEqual([]);
});

test('a thin agent has each member of `self`, or the reference says why not', () => {
  const [listed] = playRow('player.ts', { name: 'members', uses: ['members'], expected: /./ }).results;
  const groups = ['graph', 'traces', 'sources'];
  const known = [...groups, ...Object.keys(methods), ...Object.values(omittedMethods).flat()];

  expect(listed!.split(',').filter((name) => !known.includes(name))).toEqual([]);
});

test('each method of a thin agent has a row', () => {
  // The rows of streams, of thinking and of questions use the first three.
  const covered = [
    'emit',
    'endThought',
    'partial',
    // The tests `durable` and `resume` in test/client/thin/ cover these.
    ...Object.keys(methods).filter((name) => name === 'race' || name.startsWith('queue.')),
    ...rows.flatMap(({ uses }) => uses),
    ...Object.values(withoutRow).flat(),
  ];
  const names = Object.keys(methods).map((name) => name.replace(/^sources\..*/, 'sources'));

  expect(names.filter((name) => !covered.includes(name))).toEqual([]);
});
