/** The last commit on Windows, under Wine, and its installation on emulated Macs. */
import { execFile, spawnSync } from 'node:child_process';
import {
  cpSync,
  existsSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { fromRoot } from '../harness/integration-mesh.ts';
import { reportMissing } from '../tiers.ts';

const folder = mkdtempSync(join(tmpdir(), 'ampmesh-systems-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const hasWine = process.getuid?.() === 0 && spawnSync('debootstrap', ['--version']).status === 0;
if (!hasWine) reportMissing('The test under Wine needs root and debootstrap.');

/** @throws Error with the program's output */
const run = (cwd: string, line: string, env = {}) =>
  promisify(execFile)('sh', ['-c', line], { cwd: join(folder, cwd), env: { ...process.env, ...env } });
const runInWine = (line: string) =>
  promisify(execFile)(fromRoot('scripts/run-in-wine.sh'), [folder, line], { maxBuffer: 2 ** 26 }).then(
    ({ stdout }) => stdout,
    ({ stdout, stderr }) => expect.fail(`${line}\n${stdout}\n${stderr}`),
  );
const clone = (name: string) => run('.', `git clone -q -c core.autocrlf=true "${fromRoot('.')}" ${name}`);
/** The downloads run outside Wine. */
const forWindows = '--os win32 --cpu x64 --ignore-scripts --no-bin-links --prefer-offline';

test.each(['arm64', 'x64'])(
  'npm ci succeeds on a Mac with %s, whether or not Node.js can be added',
  async (arch) => {
    await clone(arch);
    const emulate = join(folder, `${arch}.cjs`);
    writeFileSync(
      emulate,
      `if (process.argv[1]?.includes('installArchSpecificPackage'))
      Object.defineProperties(process, { platform: { value: 'darwin' }, arch: { value: '${arch}' } });`,
    );
    // A binary for macOS would not run here, so it must not get onto the PATH.
    await run(arch, `npm ci --os darwin --cpu ${arch} --no-bin-links --prefer-offline`, {
      NODE_OPTIONS: `--require ${emulate}`,
    });
    const modules = join(folder, arch, 'node_modules');
    expect(existsSync(join(modules, `@biomejs/cli-darwin-${arch}`))).toBe(true);
    expect(globSync('node/node_modules/node-linux-*', { cwd: modules })).toEqual([]);
  },
);

describe.runIf(hasWine)('under Wine', () => {
  test('in a clone with Git’s default line ends for Windows, the linter passes and the tests start', async () => {
    await clone('clone');
    await run('clone', `npm ci ${forWindows} && rm -r node_modules/node`);
    const output = await runInWine(
      'cd clone && npm rebuild --ignore-scripts && npm run check -- protocol/selection/match-answer',
    );
    expect(output).toMatch(/Checked \d+ files.*Test Files +1 passed/s);
  });

  describe('the package', () => {
    beforeAll(async () => {
      await clone('packed');
      await run(
        'packed',
        `ln -s "${fromRoot('node_modules')}" . && npm pack --offline --pack-destination ..`,
      );
      mkdirSync(join(folder, 'app'));
      writeFileSync(join(folder, 'app/package.json'), '{"type":"module"}');
      await run('app', `npm install ${forWindows} ../ampmesh-*.tgz`);
      cpSync(join(import.meta.dirname, 'windows-steps.ts'), join(folder, 'app/steps.ts'));
      cpSync(fromRoot('examples/agents/first.ts'), join(folder, 'app/first.ts'));
    });

    test('the demo ends by itself', async () => {
      expect(await runInWine('cd app && node steps.ts demo')).toContain('BFT consensus');
    });

    test('agent dev answers a call', async () => {
      expect(await runInWine('cd app && node steps.ts dev')).toContain('reader: counter');
    });

    test('a .cmd program is a worker, and gets its arguments as they are', async () => {
      expect(await runInWine('cd app && node steps.ts worker')).toContain('HELLO a & b');
    });
  });

  test('a file that is open can be replaced', async () => {
    cpSync(fromRoot('node/local/private-file.ts'), join(folder, 'private-file.mts'));
    cpSync(fromRoot('node/local/disk-space.ts'), join(folder, 'disk-space.ts'));
    writeFileSync(join(folder, 'held.txt'), 'old');
    await runInWine(
      `node -e "fs.openSync('held.txt'); require('./private-file.mts').writePrivateFile('held.txt', 'new')"`,
    );
    expect([
      readFileSync(join(folder, 'held.txt'), 'utf8'),
      globSync('.*.{old,new}', { cwd: folder }),
    ]).toEqual(['new', []]);
  });
});
