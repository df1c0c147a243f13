import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { expect, onTestFinished, test } from 'vitest';
import { readGuide } from '../cli/guides.ts';
import { bin } from '../harness/command.ts';
import { openSharedVenv } from '../python/venv.ts';
import { makeFolder } from '../sources/local-share.ts';

test.for([
  ['release.ts', 'votes', 'although'],
  ['release.py', 'votes', 'although'],
  ['notice.ts', 'coalitions', ' from '],
  ['notice.py', 'coalitions', ' from '],
] as const)('%s prints what the guide says', async ([file, guide, word]) => {
  const page = readGuide(guide);
  const [program] = new RegExp(`^\\S+ ${file}\\n[^]*?(?=^\`\`\`)`, 'm').exec(page)!;
  const [, output] = /The \w+ prints `(.+?)`/.exec(page)!;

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
  for await (last of createInterface({ input: dev.stdout })) if (last.includes(word)) break;
  expect(last).toContain(output);
});
