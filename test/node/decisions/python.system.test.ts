import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { makeFolder } from '../../apps/sources/local-share.ts';
import { bin } from '../../harness/command.ts';
import { openSharedVenv } from '../../python/venv.ts';
import { isLong, readFirstSeed } from '../../tiers.ts';
import { compareWithPaper } from './count-on-paper.ts';
import { drawScene, votesPerScene } from './draw-vote.ts';

const sceneCount = Number(process.env.VOTE_CASES ?? (isLong ? 300 : 30)) / votesPerScene;
const pythonDefaultMs = 10_000;

test('a vote among Python agents equals a count on paper', async () => {
  const scenes = Array.from({ length: sceneCount }, (_, at) =>
    drawScene(readFirstSeed(1) + at, pythonDefaultMs),
  );
  const cwd = makeFolder({ 'scenes.json': JSON.stringify(scenes) });
  const { python } = await openSharedVenv();

  const command = `--ampmesh-command=${[process.execPath, bin].map((word) => JSON.stringify(word)).join(' ')}`;
  const flags = ['-q', '--tb=short', '-p', 'no:cacheprovider', command];
  const words = ['-m', 'pytest', ...flags, join(import.meta.dirname, 'hold_drawn_votes.py')];
  const ended = await promisify(execFile)(python, words, { cwd }).catch((error) => error);
  expect.soft(ended.code, ended.stdout).toBeUndefined();

  for (const scene of scenes) {
    const held = JSON.parse(readFileSync(join(cwd, `${scene.seed}.json`), 'utf8'));
    expect.soft(compareWithPaper(scene, held)).toEqual([]);
  }
});
