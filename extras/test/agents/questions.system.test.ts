/**
 * Frozen questions of first-day users, typed into `ampmesh ask` as they stand, to all example agents at once. Every
 * fourth of them always; all in the long tier. See test/data/questions/README.md for what counts.
 */
import { execFile } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { extname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { bin } from '../../../test/harness/command.ts';
import { isLong } from '../../../test/tiers.ts';
import { catalog, teams } from '../../agents/catalog.ts';
import { type Expected, isPresent } from './figures.ts';
import { startMesh, type TestMesh } from './mesh.ts';

interface Question {
  readonly id: string;
  readonly ask: string;
  readonly attach: readonly string[];
  readonly expect: readonly Expected[];
  readonly maxWords?: number;
}

const root = fileURLToPath(new URL('../../..', import.meta.url));
const all = JSON.parse(readFileSync(join(root, 'test/data/questions/questions.json'), 'utf8')) as Question[];
const asked = isLong ? all : all.filter((_, at) => at % 4 === 3);
/** Agents whose trade is neither tables nor texts: no question here is theirs. */
const others = [...catalog.keys()].filter((name) => !(teams.data as readonly string[]).includes(name));

let mesh: TestMesh;
beforeAll(async () => {
  mesh = await startMesh({ nodes: 3, agents: [...catalog.keys()] });
});
afterAll(() => mesh.stop());

test.each(asked)('$id', async (question) => {
  const heard = mesh.notes.length;
  const out = join(mesh.folder, question.id);
  const [node] = mesh.addresses;
  const { stdout } = await promisify(execFile)(
    process.execPath,
    [bin, 'ask', question.ask, '--out', out, '--attach', ...question.attach.map((file) => join(root, file))],
    {
      env: {
        ...process.env,
        AMPMESH_HOME: mesh.folder,
        AMPMESH_NODE: node!.url,
        AMPMESH_TOKEN: node!.token,
      },
      maxBuffer: 64 * 1024 ** 2,
    },
  );
  const answer = [stdout, ...filesIn(out)].join('\n');
  expect(question.expect.filter((expected) => !isPresent(expected, answer))).toEqual([]);
  if (question.maxWords !== undefined) {
    expect(stdout.split(/\s+/).length).toBeLessThanOrEqual(question.maxWords);
  }
  const offers = mesh.notes.slice(heard).filter((note) => note.includes(': offers: '));
  expect(offers.filter((note) => others.some((name) => note.startsWith(`${name}:`)))).toEqual([]);
});

/** What came beside the answer, as far as it is text. */
function filesIn(folder: string): readonly string[] {
  return readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .filter((name) => ['.md', '.csv', '.json', '.txt'].includes(extname(name)) && !name.endsWith('job.json'))
    .map((name) => readFileSync(join(folder, name), 'utf8'));
}
