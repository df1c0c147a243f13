/** What researchers write into a scenario of full peers, and the files that they bring. */
import { expect, test } from 'vitest';
import { RandomStream } from '../clock/random.ts';
import { parseLocated } from '../scenario/located.ts';
import { checkShape } from '../scenario/shape.ts';
import { chooseIndex } from './index-choice.ts';
import { drawSettings } from './population.ts';
import { topologyField } from './topology.ts';

const european = 'name;limit\r\nJörg, baker;0,9\r\n;\r\n';

test.each([
  ['commas', Buffer.from('name,limit\n"Jörg, baker",0.9\n')],
  ['semicolons and decimal commas', Buffer.from(`\ufeff${european}`)],
  ['Windows-1252', Buffer.from(european, 'latin1')],
  ['tabs in UTF-16', Buffer.from(`\ufeff${european.replaceAll(';', '\t')}`, 'utf16le')],
])('a population is read from a table with %s', (_, bytes) => {
  const drawing = { common: {}, population: 'people.csv', agentCount: 1, random: RandomStream.fromSeed(1) };
  expect(drawSettings({ ...drawing, readFile: () => bytes })).toEqual([{ name: 'Jörg, baker', limit: 0.9 }]);
});

test('one topology setting supports a sweep over kinds, and missing parameters are reported', () => {
  const check = (text: string) => checkShape(parseLocated(text, 'a.yaml'), topologyField.shape, 'topology');
  for (const kind of ['all', 'ring', 'small-world', 'random']) {
    check(`{ kind: ${kind}, neighbours: 6, rewiredShare: 0.1 }`);
  }
  expect(() => check('{ kind: small-world, neighbours: 6 }')).toThrow(
    /rewiredShare` is missing for the kind small-world/,
  );
});

test('a large mesh uses the directory unless the scenario says otherwise', () => {
  const scenarios = [{ peers: 1_000 }, { peers: 1_001 }, { peers: 1_001, index: 'gossip' }] as const;
  expect(scenarios.map(chooseIndex)).toEqual(['gossip', 'dht', 'gossip']);
});
