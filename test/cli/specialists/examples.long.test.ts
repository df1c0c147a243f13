/** The planner, the tracker's mirror and the converter for recordings, started as their guide shows. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { ampmesh, fromRoot, useIntegrationMesh } from '../../harness/integration-mesh.ts';
import { createVenv } from '../../python/venv.ts';
import { createMockTracker } from './mock-tracker.ts';

const world = useIntegrationMesh();
const { mesh } = world;
const env = {
  PATH: '',
  AMPMESH_EMBEDDER: 'builtin',
  TRACKER_TOKEN: 'secret',
  HOME: join(mesh.folder, 'user'),
};
const launch = (words: readonly string[], more = {}) => world.launch(words, { ...env, ...more });
const run = (...words: string[]) => launch([...ampmesh, ...words]).ended;
const exec = (program: string, ...words: string[]) =>
  execFileSync(program, words, { cwd: mesh.folder, stdio: 'pipe' });
let venv: Awaited<ReturnType<typeof createVenv>>;

beforeAll(async () => {
  await mesh.start();
  venv = await createVenv(mesh.folder);
  env.PATH = [dirname(venv.python), process.env.PATH].join(delimiter);
  writeFileSync(join(dirname(venv.python), 'ampmesh'), `#!/bin/sh\nexec "${ampmesh.join('" "')}" "$@"`, {
    mode: 0o755,
  });
  exec('git', 'init');
  exec(
    'git',
    '-c',
    'user.name=a',
    '-c',
    'user.email=a@example.com',
    'commit',
    '--allow-empty',
    '-m',
    'Start',
  );
});

test('pyperplan finds the plan, other agents carry it out, and nothing is done of a plan that cannot finish', async () => {
  await venv.install('pyperplan');
  const { said, child } = launch([...ampmesh, 'agent', 'dev', fromRoot('examples/planner'), '--quiet']);
  const listActions = () => said.stdout.match(/(drive|load|unload) \w+ \w+/g)!;
  await expect.poll(() => said.stdout + said.stderr).toContain('Delivered in 6 steps');
  expect(listActions().slice(0, 4)).toEqual([
    'load tea depot',
    'drive depot mill',
    'load flour mill',
    'drive mill shop',
  ]);

  const read = (name: string) => readFileSync(fromRoot(`examples/planner/${name}.pddl`), 'utf8');
  const input = JSON.stringify({ domain: read('domain'), problem: read('problem') });
  for (const [from, to, error] of [
    ['(road mill shop)', '', 'no solution'],
    ['action unload', 'action drop', 'skill drop'],
    ['(:goal', '', 'cannot read'],
  ] as const) {
    const { code, stdout, stderr } = await run('tools', 'call', 'planner/achieve', input.replace(from, to));
    expect([code === 0, stdout + stderr]).toEqual([false, expect.stringContaining(error)]);
  }
  expect(listActions()).toHaveLength(6);
  child.kill();
});

test.each(['github', 'vikunja'] as const)(
  '%s gets each task once, despite a crash and rate limits, and follows it',
  async (kind) => {
    const mock = createMockTracker(kind);
    const url = (await world.serve(mock.listen)) + mock.path;
    const mirror = (more = {}) =>
      launch(
        [process.execPath, fromRoot('examples/tracker/mirror.ts'), kind, url, '--once', '--every', '0.1'],
        more,
      );
    const listOwn = () => mock.items.filter(({ title }) => String(title).startsWith(kind));
    await run('task', 'add', `${kind} first`, '--id', `${kind}-1`);
    await run('task', 'add', `${kind} second`, '--id', `${kind}-2`, '--after', `${kind}-1`);

    const crashing = mirror();
    mock.onCreate = () => crashing.child.kill('SIGKILL');
    expect(await crashing.ended).toMatchObject({ code: null });
    expect(await mirror().ended).toMatchObject({ code: 0 });
    expect(JSON.stringify(listOwn())).toMatch(/-1 is ready.*-2 is blocked/);

    listOwn()[1]!.assignees = ['dana'];
    await run('task', 'cancel', `${kind}-2`);
    await run('task', 'cancel', `${kind}-1`);
    expect(await mirror().ended).toMatchObject({ code: 0 });
    expect(await mirror().ended).toMatchObject({ code: 0, stdout: '' });

    const closed = kind === 'github' ? { state: 'closed', state_reason: 'not_planned' } : { done: true };
    expect(listOwn()).toMatchObject([closed, { ...closed, assignees: ['dana'] }]);
    expect([mock.limitedCount > 1, mock.earlyCount]).toEqual([true, 0]);
    expect(await mirror({ TRACKER_TOKEN: 'wrong' }).ended).toMatchObject({ code: 1 });
  },
);

/** It needs espeak-ng and ffmpeg. `WHISPER_PYTHON` names a Python that has transformers and torch already. */
test('an answer cites the minute of a recording', async () => {
  const { WHISPER_PYTHON: python = venv.python } = process.env;
  if (python === venv.python) await venv.install('transformers', 'torch');

  mkdirSync(join(mesh.folder, 'meetings'));
  exec(
    'espeak-ng',
    '-v',
    'en-us',
    '-s',
    '140',
    '-w',
    'a.wav',
    'Good morning, and welcome to our weekly meeting.',
  );
  exec(
    'espeak-ng',
    '-v',
    'en-us',
    '-s',
    '140',
    '-w',
    'b.wav',
    'We have decided that the new office will open in September.',
  );
  exec(
    'ffmpeg',
    '-i',
    'a.wav',
    '-i',
    'b.wav',
    '-filter_complex',
    '[0]apad=whole_dur=130[a];[a][1]concat=v=0:a=1',
    'meetings/weekly.mp3',
  );

  const converter = `mp3="${python}" "${fromRoot('examples/recordings/transcribe.py')}" {input} --model openai/whisper-tiny`;
  const download = Object.entries(process.env).filter(([name]) =>
    /^(HF_|SSL_|REQUESTS_)|_PROXY$/i.test(name),
  );
  const { said } = launch(
    [...ampmesh, 'share', 'meetings', '--open', '--convert', converter],
    Object.fromEntries(download),
  );

  const answer = async () =>
    (await run('ask', 'When will the new office open?', '--fresh')).stdout || said.stderr;
  await expect
    .poll(answer, { timeout: 400_000, interval: 15_000 })
    .toMatch(/^(?=.*September)(?=.*weekly\.mp3, “2:00 to 3:00”)/s);
});
