/** A short file in a code page is ambiguous, so its guess is named, and its owner can state the encoding. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import iconv from 'iconv-lite';
import { expect, onTestFinished, test } from 'vitest';
import { listUnits } from '../../../cli/labels/list-units.ts';
import { ownPortFlags, ServiceMachine } from '../../harness/service-machine.ts';
import { makeFolder } from '../sources/local-share.ts';

const table = iconv.encode('town,depot\nKaş,north\nLeeds,south\n', 'windows-1254');

test('a share names an uncertain guess, and searches and queries in the stated encoding', async () => {
  const machine = new ServiceMachine(makeFolder());
  onTestFinished(async () => void (await machine.try('down')));
  writeFileSync(machine.write('depots/towns.csv', ''), table);
  writeFileSync(machine.write('depots/note.txt', ''), iconv.encode('Go to Muş\n', 'windows-1254'));
  await machine.run('up', ...(await ownPortFlags()));

  await machine.run('add', 'depots');
  await machine.untilPart('depots', ({ summary }) => /uncertain encoding.*towns\.csv/.test(summary ?? ''));
  expect(await machine.run('query', 'FROM towns')).not.toContain('Kaş');
  expect(await machine.run('query', 'SELECT text FROM lines')).not.toContain('Muş');
  expect(await machine.try('add', 'depots', '--encoding', 'klingon')).toMatchObject({ code: 2 });

  await machine.run('add', 'depots', '--encoding', 'windows-1254');
  await machine.untilOutput(/Kaş/, 'search', 'north depot');
  await machine.untilOutput(/Kaş/, 'query', 'FROM towns');
  expect(await machine.run('query', 'SELECT text FROM lines')).toContain('Muş');
  await machine.untilPart('depots', ({ summary }) => summary?.includes('uncertain') === false);
});

test('a batch names an uncertain guess before it starts, unless the encoding is stated', async () => {
  const file = join(makeFolder(), 'towns.csv');
  writeFileSync(file, table);
  async function read(encoding?: string) {
    const notes: string[] = [];
    const [first] = await listUnits([file], { kind: 'line', encoding, note: (line) => notes.push(line) });
    return {
      text: 'text' in first! && first.text,
      doubts: notes.filter((line) => line.includes('uncertain')),
    };
  }

  expect((await read()).doubts).toEqual([expect.stringMatching(/^towns\.csv: /)]);
  expect(await read('windows-1254')).toEqual({ text: 'town: Kaş; depot: north', doubts: [] });
});
