import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { foldNames, nameMachines, selectMachines } from './index.ts';

const machines = [
  { name: 'web01', labels: ['cluster=webshop', 'zone=eu'] },
  { name: 'web02', labels: ['cluster=webshop', 'zone=us', 'gpu'] },
  { name: 'db1', labels: ['cluster=webshop', 'zone=eu', 'role=db'] },
  { name: 'lab/a1b2c3d4', labels: [] },
];

test.each([
  ['WEB01', 'web01'],
  ['web*', 'web01 web02'],
  ['web[01,02-09], role=db', 'web01 web02 db1'],
  ['webshop,!gpu', 'web01 db1'],
  ['web*&zone=e*', 'web01'],
  ['!webshop', 'lab/a1b2c3d4'],
  ['lab', 'lab/a1b2c3d4'],
])('%s selects %s', (selector, names) => {
  expect(selectMachines(machines, selector).map(({ name }) => name)).toEqual(names.split(' '));
});

test.each(['web', 'web01,wbe02', 'web[1-2]', 'gpu&role=db', '', 'web[', '!nothing'])(
  '"%s" is refused',
  (selector) => {
    expect(() => selectMachines(machines, selector)).toThrow('AMP-1502');
  },
);

test('folded names select exactly the machines that they stand for', async () => {
  const all = [
    'web',
    'web.eu',
    ...Array.from({ length: 13 }, (_, n) => [`web${n}`, `web0${n}`, `web${n}.eu`, `r1n${n}`]).flat(),
  ];
  const fleet = all.map((name) => ({ name, labels: [] }));
  const property = fc.property(fc.subarray(all, { minLength: 1 }), (names) => {
    expect(selectMachines(fleet, foldNames(names, Infinity)).map(({ name }) => name)).toEqual(names);
  });
  await fc.assert(property, { seed: 1 });
  expect(foldNames(['n1', 'n2', 'n3', 'n5', 'n7', 'n8'], 2)).toBe('n[1-3,5] and 2 more');
});

test('a chosen name cannot imitate the suffix of another machine', () => {
  const names = nameMachines(
    new Map([
      ['did:11111111', 'db'],
      ['did:22222222', 'DB'],
      ['did:33333333', 'db/11111111'],
    ]),
  );
  expect([...names.values()]).toEqual(['db/11111111', 'DB/22222222', 'db-11111111']);
});
