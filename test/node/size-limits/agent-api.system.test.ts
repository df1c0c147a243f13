/** Every legal request of the agent API works, or is refused at once with its field and its limit. */
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { beforeEach, expect, test, vi } from 'vitest';
import { defineAgent, defineSkill } from '../../../client.ts';
import { testMesh } from '../../../testing/index.ts';
import { makeFolder } from '../../apps/sources/local-share.ts';
import { bin } from '../../harness/command.ts';
import { openSharedVenv } from '../../python/venv.ts';
import { isLong, readFirstSeed } from '../../tiers.ts';
import {
  type ApiCase,
  type ApiEnd,
  boundaryCases,
  drawApiCase,
  halfCharacterCases,
  judgeApiCase,
} from './api-cases.ts';
import { onLargeMesh, range } from './large-mesh.ts';
import { playApiCases } from './play-api-cases.ts';

/** A claim or a trace that a mesh already has would not arrive again. */
function toBatches(cases: readonly ApiCase[]): ApiCase[][] {
  const batches: ApiCase[][] = [];
  for (const example of cases) {
    const fits = (batch: ApiCase[]) =>
      batch.length < 100 &&
      !batch.some(({ place, text }) => place === example.place && text === example.text);
    if (!fits(batches.at(-1) ?? [example])) batches.push([]);
    batches.at(-1)!.push(example);
  }
  return batches;
}

const draw = (count: number, firstSeed: number) =>
  range(count, (at) => drawApiCase(readFirstSeed(firstSeed) + at));
const judge = (cases: readonly ApiCase[], ends: readonly ApiEnd[], language: 'TypeScript' | 'Python') =>
  cases.flatMap((example, at) => judgeApiCase(example, ends[at]!, language));
const fixedCases = [...boundaryCases, ...halfCharacterCases];

beforeEach(() => void vi.spyOn(console, 'warn').mockReturnValue());

test('in TypeScript, each text works or is refused at once', async () => {
  for (const cases of toBatches([...fixedCases, ...draw(isLong ? 700 : 50, 1)])) {
    const ends = await testMesh({ nodes: 4, timeLimitMs: 1e8, index: 'auto' }, (mesh) =>
      playApiCases(mesh, cases),
    );
    expect.soft(judge(cases, ends, 'TypeScript')).toEqual([]);
  }
});

test('in Python, each text works or is refused at once', async () => {
  // A Python skill without a model takes no object.
  // A refused offer is an error of its handler, which ends a Python test.
  const cases = [...fixedCases, ...draw(isLong ? 400 : 25, 100_001)].filter(
    ({ place, text }) => place !== 'inputKey' && (place !== 'offer' || text.length < 40_000),
  );
  const batches = toBatches(cases);
  const cwd = makeFolder({ 'cases.json': JSON.stringify(batches) });
  const { python } = await openSharedVenv();

  const command = `--ampmesh-command=${[process.execPath, bin].map((word) => JSON.stringify(word)).join(' ')}`;
  const flags = ['-q', '--tb=short', '--show-capture=no', '-p', 'no:cacheprovider', command];
  const words = ['-m', 'pytest', ...flags, join(import.meta.dirname, 'play_api_cases.py')];
  const ended = await promisify(execFile)(python, words, { cwd }).catch((error) => error);
  expect.soft(ended.code, ended.stdout).toBeUndefined();

  for (const [number, batch] of batches.entries()) {
    const ends = JSON.parse(readFileSync(join(cwd, `ends-${number}.json`), 'utf8'));
    expect.soft(judge(batch, ends, 'Python')).toEqual([]);
  }
});

test('a goal whose 64th character is an emoji gives a team record', () =>
  testMesh(async (mesh) => {
    const write = defineSkill({ name: 'write', description: 'Writes a post' });
    const [writer] = await mesh.startOn(
      1,
      defineAgent({ name: 'writer', skills: [write.handle(() => 'done')] }),
    );
    const goal = 'Write the launch post for our new release, and make it sparkle 🚀';

    expect((await mesh.user.formCoalition({ goal, parts: { a: write.with('x') } })).results).toEqual({
      a: 'done',
    });
    await mesh.sleep(5_000);
    expect((await writer.agent.query('experience', goal, { agents: [writer.did] })).items).toHaveLength(1);
  }));

test.runIf(isLong)(
  'the records of 21 large teams that end at once reach the other nodes in several publications',
  () =>
    onLargeMesh({ nodes: 3 }, async (mesh) => {
      const skills = range(8, (at) =>
        defineSkill({ name: `review_pull_request_${at}`, description: `Reviews aspect ${at}` }),
      );
      await mesh.start(
        range(10, (at) => ({
          name: `w${at}`,
          skills: skills.map((skill) =>
            skill.handle((_, self) => self.sleep(1_000).then(() => 'fine'), { concurrency: 21 }),
          ),
        })),
      );
      const parts = Object.fromEntries(range(80, (at) => [`p${at}`, skills[at % skills.length]!.with('x')]));

      const { packets } = await mesh.measure(() =>
        Promise.all(range(21, (at) => mesh.user.formCoalition({ goal: `Review ${at}`, parts }))),
      );
      expect(packets.outcome).toBeGreaterThan(2);
    }),
);
