import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { expect, onTestFinished, test } from 'vitest';
import { readGuide } from '../cli/guides.ts';
import { bin } from '../harness/command.ts';
import { openSharedVenv } from '../python/venv.ts';
import { makeFolder } from '../sources/local-share.ts';

test.for(['release.ts', 'release.py'])('%s prints what the guide says', async (file) => {
  const page = readGuide('votes');
  const [program] = new RegExp(`^\\S+ ${file}\\n[^]*?(?=^\`\`\`)`, 'm').exec(page)!;
  const [, output] = /The chair prints `(.+?)`/.exec(page)!;

  const cwd = makeFolder({ [file]: program });
  const home = makeFolder({});
  const env = {
    ...process.env,
    HOME: home,
    AMPMESH_HOME: home,
    VIRTUAL_ENV: (await openSharedVenv()).folder,
  };
  const dev = spawn(process.execPath, [bin, 'agent', 'dev', file], {
    cwd,
    env,
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const exited = once(dev, 'exit');
  onTestFinished(async () => {
    dev.kill('SIGINT');
    await exited;
  });

  let last = '';
  for await (last of createInterface({ input: dev.stdout })) if (last.includes('although')) break;
  expect(last).toContain(output);
});
