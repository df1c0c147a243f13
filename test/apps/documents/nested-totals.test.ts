/** Totals that only arithmetic reveals. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { openTable } from '../../../apps/documents/host/tables/open-table.ts';

const readSample = (name: string) => readFileSync(new URL(`./tables/${name}`, import.meta.url));
const findNotice = (content: string | Buffer) =>
  openTable('a.csv', Buffer.from(content), undefined).warnings.find((warning) =>
    warning.includes('counts values several times'),
  );

function createRandom(seed: number) {
  let state = seed;
  return (max: number) => {
    state = (state * 48_271) % 2_147_483_647;
    return 1 + (state % max);
  };
}

test.each([
  ['spending.csv', 'row 2 (“Harbour”)'],
  ['births.csv', 'row 2 (“All islands”)'],
])('the totals of %s are named', (name, first) => expect(findNotice(readSample(name))).toContain(first));

test('a rounded total is found among the rows of its year', () => {
  const random = createRandom(1);
  const years = [2021, 2022, 2023, 2024].map((year) => ({
    year,
    parts: [1, 2, 3, 4].map(() => random(90_000) / 100),
  }));
  const rows = ['North', 'East', 'South', 'West', 'Country'].flatMap((place, at) =>
    years.map(
      ({ year, parts }) => `${place},${year},${(parts[at] ?? parts.reduce((a, b) => a + b)).toFixed(1)}`,
    ),
  );
  expect(findNotice(`place,year,tons\n${rows.join('\n')}`)).toContain('“Country”');
});

/** Sixty countries in four regions, and the world, each at a place of its own. */
function listPlaces(yearCount: number, largest: number) {
  const random = createRandom(3);
  const years = Array.from({ length: yearCount }, (_, at) => 2001 + at);
  const countries = Array.from({ length: 60 }, (_, at) => {
    const size = largest / random(40);
    return { name: `Country ${at}`, values: years.map(() => size * (1 + random(1_000) / 4_000)) };
  });
  const sumUp = (name: string, parts: typeof countries) => ({
    name,
    values: years.map((_, year) => parts.reduce((sum, { values }) => sum + values[year]!, 0)),
  });
  const regions = [0, 1, 2, 3].map((at) => sumUp(`Region ${at}`, countries.slice(15 * at, 15 * at + 15)));
  const shuffle = (places: typeof countries) =>
    places.map((place) => ({ ...place, at: random(1e6) })).sort((a, b) => a.at - b.at);
  const world = sumUp('World', countries);
  const union = sumUp('Union', countries.slice(10, 22));
  return { years, countries, regions, world, union, shuffle };
}

test('totals that are scattered among their parts are found, in one column and in several', () => {
  for (const [yearCount, largest] of [
    [1, 1e9],
    [8, 1e4],
  ] as const) {
    const { years, countries, regions, world, union, shuffle } = listPlaces(yearCount, largest);
    const write = (places: typeof countries) =>
      [
        ['place', ...years.map((year) => `in ${year}`)],
        ...shuffle(places).map(({ name, values }) => [name, ...values.map(Math.round)]),
      ].join('\n');
    expect(findNotice(write([...countries, ...regions, world]))).toContain('“World”');
    expect(findNotice(write([...countries, union, world]))).toContain('“World”');
    expect(findNotice(write([...countries.slice(20), ...regions, union, world]))).toContain('“World”');
    expect(findNotice(write(countries))).toBeUndefined();
  }
});

test('scattered totals are found in a table with a row for each place and year', () => {
  const { years, countries, regions, world, shuffle } = listPlaces(80, 1e4);
  const write = (places: typeof countries) =>
    `place,year,tons\n${shuffle(places)
      .flatMap(({ name, values }) => years.map((year, at) => `${name},${year},${Math.round(values[at]!)}`))
      .join('\n')}`;
  expect(findNotice(write([...countries.slice(20), ...regions, world]))).toContain('“World”');
  expect(findNotice(write(countries))).toBeUndefined();
});

test('small, round and repeated amounts that add up by chance get no notice', () => {
  const random = createRandom(2);
  const amounts = [
    () => random(9),
    () => random(400) / 1_000,
    () => 50 * random(20),
    () => random(10 ** random(5)),
    () => [999, 1_998, 499, 2_997][random(4) - 1],
  ];
  const tables = Array.from({ length: 120 }, (_, at) =>
    Array.from(
      { length: 5 + random(200) },
      (_, row) => `item ${row},${random(4)},${amounts[at % amounts.length]!()}`,
    ),
  );
  expect(
    tables.filter((rows) => findNotice(`item,shelf,amount\n${rows.join('\n')}`)).length,
  ).toBeLessThanOrEqual(1);
});

test('a section ends at its subtotal', () => {
  const { pieces } = openTable('a.csv', readSample('loans.csv'), undefined);
  const sum = (heading: string) =>
    [...pieces].flat().reduce((all, row) => all + (row.at(-1) === heading ? Number(row[1]) : 0), 0);
  expect(['BOOKS', 'DISCS', ''].map(sum)).toEqual([699, 264, 134]);
});

test('a total is found where most places have no row in most years', () => {
  const random = createRandom(4);
  const events = Array.from({ length: 900 }, () => ({
    place: `Coast ${random(random(150))}`,
    year: 1800 + random(200),
    count: random(20),
  }));
  const totals = [...Map.groupBy(events, ({ year }) => year)].map(([year, own]) => ({
    place: 'World',
    year,
    count: own.reduce((sum, { count }) => sum + count, 0),
  }));
  const write = (rows: typeof events) =>
    `place,year,count\n${rows
      .map((row) => ({ row, at: random(1e6) }))
      .sort((a, b) => a.at - b.at)
      .map(({ row }) => Object.values(row))
      .join('\n')}`;
  expect([findNotice(write([...events, ...totals])), findNotice(write(events))]).toEqual([
    expect.stringContaining('“World”'),
    undefined,
  ]);
});

/** Countries whose values change independently, and the world, as a row for each place and year. */
function writeYears(countryCount: number, worldOf?: (sum: number) => number, digits = 9) {
  const random = createRandom(5);
  const sizes = Array.from({ length: countryCount }, () => 1e6 / (5 + random(40)));
  const rows = Array.from({ length: 25 }, (_, at) => {
    const values = sizes.map((size) => size * (1 + random(1_000) / 2_000));
    const world = worldOf?.(values.reduce((a, b) => a + b));
    return [...values, ...(world === undefined ? [] : [world])].map((value, place) => [
      place < countryCount ? `Country ${place}` : 'World',
      2000 + at,
      Math.round(Number(value.toPrecision(digits))),
    ]);
  });
  return `place,year,tons\n${rows.flat().join('\n')}`;
}

test.each([
  ['a fifth of its parts is absent', 40, (sum: number) => sum / 0.8, 9, 56],
  ['its parts overlap, and have three digits', 40, (sum: number) => sum / 2.4, 3, 29],
  ['only two small parts are listed', 2, (sum: number) => 4 * sum + 1e5 * (sum % 3), 9, undefined],
])('a total is named with its share if %s', (_, countryCount, worldOf, digits, share) => {
  expect(findNotice(writeYears(countryCount, worldOf, digits))).toMatch(
    new RegExp(`“World”.* about ${share ?? '\\d+'} %`),
  );
  expect(findNotice(writeYears(countryCount, undefined, digits))).toBeUndefined();
});

test('a large place that does not follow the others is no total', () => {
  expect(findNotice(writeYears(40, (sum) => 4e5 * (1 + (sum % 1) / 2)))).toBeUndefined();
});

test('a total is found if it holds in only some columns', () => {
  const random = createRandom(6);
  const rows = Array.from({ length: 30 }, () => [1, 2, 3, 4, 5, 6].map(() => random(9_000)));
  const world = rows[0]!.map((_, at) =>
    at < 2 ? random(9_000) : Math.round(rows.reduce((sum, row) => sum + row[at]!, 0) / 0.9),
  );
  const lines = rows.map((row, at) => `Country ${at},${row}`).toSpliced(9, 0, `World,${world}`);
  expect(findNotice(`place,price,yield,wheat,rice,maize,oats\n${lines.join('\n')}`)).toContain('“World”');
});

test('a total is found among negative amounts', () => {
  const expenses = writeYears(40, (sum) => sum / 0.8).replaceAll(/,(\d+)$/gm, ',-$1');
  expect(findNotice(expenses)).toContain('“World”');
});

test('a total that does not add up is named if others with its label were left out', () => {
  const random = createRandom(7);
  const rows = ['North', 'East', 'South', 'West', 'Coast'].flatMap((region, at) => {
    const parts = [1, 2, 3, 4].map(() => 1_000 + random(9_000));
    const sum = parts.reduce((a, b) => a + b) + (at === 3 ? 4_321 : 0);
    return [...parts.map((part, town) => `${region},Town ${at}${town},${part}`), `${region},Total,${sum}`];
  });
  expect(findNotice(`region,town,cases\n${rows.join('\n')}`)).toContain('“West, Total”');
});

test('a total of overlapping groups is found by its rates, and a large place with other rates is not', () => {
  const random = createRandom(8);
  const rateColumns = [2, 3, 4, 5, 6, 7, 8, 9];
  const places = Array.from({ length: 40 }, () => {
    const people = 20 + random(300);
    return [people, Math.round(people * (0.1 + random(20) / 100)), ...rateColumns.map(() => 10 + random(80))];
  });
  function combine(rows: readonly number[][]) {
    const sum = (measure: (row: number[]) => number) => rows.reduce((all, row) => all + measure(row), 0);
    const people = sum((row) => row[0]!);
    const rates = rateColumns.map((at) => sum((row) => row[0]! * row[at]!) / people);
    return [people, sum((row) => row[1]!), ...rates].map((value) => Number(value.toPrecision(2)));
  }
  // No row is the sum of listed rows, because every third place is absent.
  const listed = places.filter((_, at) => at % 3 > 0).map((row, at) => `Country ${at},${row}`);
  const groups = [0, 6, 12, 18, 24, 30].map((at) => `Group ${at},${combine(places.slice(at, at + 10))}`);
  const write = (last: string) =>
    ['place,people,children,a,b,c,d,e,f,g,h', ...listed, ...groups, last].join('\n');
  const world = combine(places);
  expect(findNotice(write(`World,${world}`))).toContain('“World”');
  expect(findNotice(write(`Giant,${world.slice(0, 2)},30,65,70,35,62,41,58,24`))).toBeUndefined();
});
