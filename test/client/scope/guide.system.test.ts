/** The programs of docs/teams.md and docs/checks.md are those of examples/teams/, and print what the pages show. */
import { spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { describe, expect, onTestFinished, test } from 'vitest';
import { makeFolder } from '../../apps/sources/local-share.ts';
import { ampmesh, fromRoot } from '../../harness/integration-mesh.ts';
import { openSharedVenv } from '../../python/venv.ts';

const guide = ['teams', 'checks'].map((page) => readFileSync(fromRoot(`docs/${page}.md`), 'utf8')).join('');
const outputs = [...guide.matchAll(/```text\n([\s\S]*?)```/g)].map(([, text]) => text!.trim().split('\n'));
const squeeze = (line: string) => line.replace(/\s+/g, ' ').trim();

describe.each(
  ['handoff', 'chat', 'review', 'research', 'check', 'rate'].map((name, at) => [name, outputs[at]!] as const),
)('%s', (name, lines) => {
  test.each(['ts', 'py'])('%s', async (extension) => {
    const file = fromRoot(`examples/teams/${name}.${extension}`);
    expect(guide).toContain(readFileSync(file, 'utf8'));

    const home = makeFolder();
    const env = {
      ...process.env,
      HOME: home,
      AMPMESH_HOME: home,
      VIRTUAL_ENV: (await openSharedVenv()).folder,
    };
    const child = spawn(ampmesh[0]!, [...ampmesh.slice(1), 'agent', 'dev', file], { cwd: home, env });
    onTestFinished(() => void child.kill('SIGINT'));

    const missing = lines
      .filter((line) => line !== '…')
      .map((line) => squeeze(extension === 'py' ? line.replace(/^\w+: /, '') : line));
    const printed: string[] = [];
    child.stderr.on('data', (text) => printed.push(String(text)));
    for await (const line of createInterface({
      input: child.stdout,
      signal: AbortSignal.timeout(90_000),
    })) {
      printed.push(line);
      if (squeeze(line).includes(missing[0]!)) missing.shift();
      if (missing.length === 0) break;
    }
    expect(missing, printed.join('\n')).toEqual([]);
  });
});
