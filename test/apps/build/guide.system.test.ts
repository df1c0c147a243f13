/** Runs the commands of docs/build.md, with a scripted LLM. */
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { readGuide } from '../../cli/guides.ts';
import { bin } from '../../harness/command.ts';
import { ownPortFlags, ServiceMachine } from '../../harness/service-machine.ts';
import { runGit } from '../board/repositories.ts';
import { startPlayedModel } from './played-model.ts';
import { hasSandbox } from './sandbox-probe.ts';

const page = readGuide('build');
const blocksOf = (language: string) =>
  [...page.matchAll(new RegExp(`^\`\`\`${language}\\n([\\s\\S]*?)^\`\`\`$`, 'gm'))].map(
    ([, block]) => block!,
  );

const write = (path: string, content: string) => ['write_file', { path, content }] as const;
const plan = (id: string, files: string[]) => ({
  conversation: 'plan',
  calls: [['plan', { tasks: [{ id, text: `Write ${id}`, files, check: `node ${id}.js` }] }]] as const,
});
const manifest = { name: 'app', scripts: { test: 'node tracker.js' } };
const lock = { name: 'app', lockfileVersion: 3, packages: { '': { name: 'app' } } };
const finish = ['finish', {}] as const;

test.runIf(hasSandbox)(
  'the commands of the guide build twice, and add a helper',
  { timeout: 400_000 },
  async () => {
    const machine = new ServiceMachine(mkdtempSync(join(tmpdir(), 'ampmesh-build-guide-')));
    const packageFiles = [
      write('package.json', JSON.stringify(manifest)),
      write('package-lock.json', JSON.stringify(lock)),
    ];
    const server = await startPlayedModel([
      plan('tracker', ['.']),
      { conversation: 'task tracker', calls: [write('tracker.js', ''), ...packageFiles, finish] },
      plan('flag', ['flag.js']),
      { conversation: 'task flag', calls: [write('flag.js', ''), finish] },
    ]);
    onTestFinished(async () => {
      await machine.try('down');
      await server.stop();
      rmSync(machine.home, { recursive: true, force: true });
    });
    await machine.run('up', ...(await ownPortFlags()));
    await machine.run('add', server.url, '--only', 'played', '--window', '200000');
    await machine.untilOutput(/played/, 'models');
    const cwd = join(machine.home, 'app');
    mkdirSync(cwd);
    async function type(line: string): Promise<string> {
      const script = `ampmesh() { "${process.execPath}" "${bin}" "$@"; }; { ${line}\n} 2>&1; echo "exit $?"`;
      const child = machine.spawnProgram(['sh', '-c', script], { cwd });
      child.stdin!.end('y\n');
      const output = await text(child.stdout!);
      expect(output).toMatch(/exit 0\n$/);
      return output;
    }
    const [first, second, add, report, ...untested] = blocksOf('sh').flatMap((block) =>
      block.trim().split('\n'),
    );
    expect(untested).toEqual([]);
    runGit(cwd, 'merge', /git merge (\S+)/.exec(await type(first!))![1]!);
    expect(await type(second!)).toContain('passed npm test (yours)');
    machine.write('app/coder.yaml', blocksOf('yaml')[0]!);
    await type(add!);
    await machine.untilPart('coder', ({ state }) => state === 'running');
    expect(await type(report!)).toContain('flag landed');
  },
);
