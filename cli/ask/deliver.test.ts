/** Files of other machines, written into a real folder. */
import { createHash } from 'node:crypto';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import type { JobResult } from '../../client.ts';
import type { Did } from '../../protocol/brand.ts';
import type { Contribution } from '../../protocol/job/job-view.ts';
import { viewJob } from '../../protocol/job/job-view.ts';
import { deliver } from './deliver.ts';
import { exitCodeOfJob } from './print-outcome.ts';

let folder: string;
let out: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'ampmesh-deliver-'));
  out = join(folder, 'out');
});
afterEach(() => rmSync(folder, { recursive: true, force: true }));

const blobs = new Map<string, Uint8Array>();
const agent = {
  blobs: {
    async get({ sha256 }: { sha256: string }) {
      const bytes = blobs.get(sha256);
      if (bytes === undefined) throw new Error('no node has it');
      return bytes;
    },
  },
} as unknown as Parameters<typeof deliver>[0];

/** What one agent contributed: a text, and files by name; equal names make two files. */
function part(name: string, text: string, files: readonly (readonly [string, string])[]): Contribution {
  const attachments = files.map(([file, said]) => {
    const sha256 = createHash('sha256').update(said).digest('hex');
    blobs.set(sha256, Buffer.from(said));
    return { name: file, sha256, bytes: said.length, mediaType: 'text/plain' };
  });
  return {
    id: name,
    author: `did:key:${name}` as Did,
    authorName: name,
    type: 'proposal',
    at: 0,
    content: text,
    meets: [],
    references: [],
    confidence: 1,
    attachments,
    supersededBy: undefined,
    acceptedBy: [],
    changeWantedBy: [],
    judgedBy: [],
    changes: [],
    fault: undefined,
  };
}

function resultOf(...contributions: readonly Contribution[]): JobResult {
  return {
    id: 'job',
    space: 'space',
    end: 'complete',
    unmet: [],
    openConcerns: [],
    outdated: [],
    offers: [],
    contributions,
    deliverable: contributions[0],
    context: [],
    names: new Map(),
    view: viewJob([]),
    durationMs: 1,
  };
}

function write(...contributions: readonly Contribution[]) {
  return deliver(agent, resultOf(...contributions), { intent: 'x', out });
}

function filesIn(place: string): readonly string[] {
  return readdirSync(place, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => relative(place, join(entry.parentPath, entry.name)))
    .sort();
}

test('file names in any script are kept, and names that collide on some file systems are made distinct', async () => {
  const long = 'ü'.repeat(200);
  await write(
    part('a', 'x', [
      ['東京.csv', '1'],
      ['大阪.csv', '2'],
      ['s.json', '3'],
      ['s.json', '4'],
      ['S.json', '5'],
      ['caf\u00e9.txt', '6'],
      ['cafe\u0301.txt', '7'],
      ['con.txt', '8'],
      [`${long}1.csv`, '9'],
      [`${long}2.csv`, '10'],
    ]),
  );
  const files = filesIn(out).filter((file) => file !== 'answer.md' && file !== 'job.json');
  expect(files).toHaveLength(10);
  expect(files).toEqual(
    expect.arrayContaining(['東京.csv', '大阪.csv', 's.json', 's-2.json', 'S-3.json', '_con.txt']),
  );
  const keys = files.map((file) => file.normalize('NFC').toLowerCase());
  expect(new Set(keys).size).toBe(10);
  expect(Math.max(...files.map((file) => Buffer.byteLength(file)))).toBeLessThanOrEqual(255);
});

test('no file is written outside the folder, even through a symlink, and generated pages are not overwritten', async () => {
  const elsewhere = join(folder, 'elsewhere');
  mkdirSync(elsewhere);
  mkdirSync(out);
  symlinkSync(elsewhere, join(out, 'parts'));
  symlinkSync(join(elsewhere, 'rc'), join(out, 'rc'));
  writeFileSync(join(out, 'mine.txt'), 'mine');
  const names = ['../../up.txt', '/etc/passwd', '..\\win.txt', 'rc', 'job.json', 'answer.md', 'mine.txt'];
  const { files, answer } = await write(
    part(
      'a',
      'The answer.',
      names.map((name) => [name, `from a peer: ${name}`]),
    ),
    part('../../b', 'y', [['b.txt', 'b']]),
  );
  expect(readdirSync(elsewhere)).toEqual([]);
  expect(readdirSync(folder).sort()).toEqual(['elsewhere', 'out']);
  expect(readFileSync(join(out, 'mine.txt'), 'utf8')).toBe('mine');
  expect(readFileSync(join(out, 'mine-2.txt'), 'utf8')).toContain('from a peer');
  expect(readFileSync(join(out, 'answer.md'), 'utf8')).toContain(answer.text);
  expect(JSON.parse(readFileSync(join(out, 'job.json'), 'utf8'))).toMatchObject({ job: 'job' });
  expect(files).toHaveLength(names.length + 3);
});

test('a file with the same name as a folder is saved, and links point to the saved files', async () => {
  await write(
    part('writer', 'See ![chart](report/chart.svg) and [notes](<my notes.md>).', [
      ['report', 'plain'],
      ['report/chart.svg', '<svg/>'],
      [
        'report/index.html',
        '<img src="chart.svg"><a href=\'../my%20notes.md#top\'>n</a> <a href="https://a.b/chart.svg">',
      ],
      ['my notes.md', '![](report/chart.svg)'],
      ['last.txt', 'last'],
    ]),
    part('other', 'My [table](t.csv)', [['t.csv', '1']]),
  );
  expect(filesIn(out)).toContain('last.txt');
  const page = readFileSync(join(out, 'answer.md'), 'utf8');
  for (const [, target] of page.matchAll(/\]\(<?([^)>]+)>?\)/g)) {
    expect(existsSync(join(out, decodeURI(target!))), target).toBe(true);
  }
  expect(page).toContain('](parts/other/t.csv)');
  expect(readFileSync(join(out, 'my notes.md'), 'utf8')).toBe('![](report-2/chart.svg)');
  expect(readFileSync(join(out, 'report-2/index.html'), 'utf8')).toBe(
    '<img src="chart.svg"><a href=\'../my%20notes.md#top\'>n</a> <a href="https://a.b/chart.svg">',
  );
});

test('a second job in the same folder moves the first job’s files aside and keeps other files', async () => {
  await write(part('a', 'first', [['r.txt', 'first']]));
  writeFileSync(join(out, 'own.txt'), 'own');
  const { earlier } = await write(part('a', 'second', [['r.txt', 'second']]));
  expect(filesIn(earlier!)).toEqual(['answer.md', 'job.json', 'r.txt']);
  expect(readFileSync(join(earlier!, 'r.txt'), 'utf8')).toBe('first');
  expect(readFileSync(join(out, 'r.txt'), 'utf8')).toBe('second');
  expect(existsSync(join(out, 'own.txt'))).toBe(true);
});

test('a file that is no longer on any node is reported, and the others are saved', async () => {
  const lacking = part('a', 'text', [
    ['gone.txt', 'gone'],
    ['here.txt', 'here'],
  ]);
  blobs.delete(lacking.attachments[0]!.sha256);
  const { lost } = await write(lacking);
  expect(lost).toEqual(['gone.txt could not be fetched: no node has it']);
  expect(filesIn(out)).toEqual(['answer.md', 'here.txt', 'job.json']);
  expect(readFileSync(join(out, 'answer.md'), 'utf8')).toContain('gone.txt could not be fetched');
});

test('a format check does not count as accepting a part', async () => {
  const [ann, ben] = ['did:key:ann', 'did:key:ben'] as Did[];
  const judged = { ...part('a', 'text', []), acceptedBy: [ann!, ben!], judgedBy: [ben!] };
  const names = new Map([
    [ann!, 'Ann'],
    [ben!, 'Ben'],
  ]);
  await deliver(agent, { ...resultOf(judged), names }, { intent: 'x', out });
  expect(readFileSync(join(out, 'answer.md'), 'utf8')).toMatch(/; accepted by Ben$/m);
  expect(JSON.parse(readFileSync(join(out, 'job.json'), 'utf8')).contributions[0].reviewedBy).toEqual([
    'Ben',
  ]);
});

test('an unreadable file is named in the answer and sets the exit code', async () => {
  const unread = [{ name: 'photo.png', sha256: '', bytes: 1, mediaType: 'image/png' }];
  const result = { ...resultOf(part('a', 'x', [])), unread };
  const { answer, lost } = await deliver(agent, result, { intent: 'x', out });
  expect(answer.open).toEqual(['Not read: photo.png (no agent here can read it).']);
  expect([exitCodeOfJob({ result, lost }), exitCodeOfJob({ result: resultOf(), lost })]).toEqual([1, 0]);
});

test('simultaneous results in one folder are all kept', async () => {
  await Promise.all(['one', 'two', 'three'].map((text) => write(part('a', `answer ${text}`, []))));
  const pages = filesIn(out).filter((file) => file.endsWith('answer.md'));
  const answers = pages.map((file) => /answer (\w+)/.exec(readFileSync(join(out, file), 'utf8'))?.[1]);
  expect(answers.sort()).toEqual(['one', 'three', 'two']);
});
