/** What deployed code can read on a real host, whose home folder is shared with another machine. */
import { chmodSync, globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { hostname, tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { findConfinementProblem } from '../../../apps/build/sandbox/index.ts';
import { ownPortFlags, ServiceMachine } from '../../harness/service-machine.ts';
import { openSharedVenv } from '../../python/venv.ts';
import { reportMissing } from '../../tiers.ts';

const problem = await findConfinementProblem();
if (problem !== undefined) reportMissing(`confinement: ${problem}`);

const folder = mkdtempSync(join(tmpdir(), 'ampmesh-confined-'));
const machine = new ServiceMachine(join(folder, 'home'));
/** This host's own folder is a link to its local disk. */
const own = join(machine.home, '.ampmesh/hosts', hostname().split('.')[0]!);
const disk = join(folder, 'disk');
const pathsFile = join(folder, 'paths.txt');
const installedFile = join(folder, 'installed.txt');

/** Prints the paths that can be opened, and the variables. */
const script = `while read -r path; do head -c 1 "$path" >/dev/null 2>&1 && { [ -s "$path" ] || [ "$path" = /dev/zero ] || [ -n "$(head -c 1 "$path")" ]; } && echo "$path"; done < ${pathsFile}; echo "$OWN_KEY,$LAB_KEY,$HF_HOME"`;
const project = {
  'probe.sh': script,
  'package.json': JSON.stringify({
    name: 'app',
    type: 'module',
    scripts: { postinstall: `sh probe.sh > ${installedFile}` },
  }),
  'package-lock.json': JSON.stringify({ name: 'app', lockfileVersion: 3, packages: { '': { name: 'app' } } }),
  'command.yaml': 'name: command\ncan: Lists files\nreadOnly: true\nrun: [sh, probe.sh]\n',
  'typescript.ts': `import { execFileSync } from 'node:child_process';
import { defineAgent, defineSkill } from 'ampmesh';
const probe = defineSkill({ name: 'typescript', description: 'Lists files', readOnly: true });
export const agent = defineAgent({ name: 'ts', skills: [probe.handle(() => String(execFileSync('sh', ['probe.sh'])))] });`,
  'probing.py': `import subprocess
from ampmesh import Agent, Skill
agent = Agent("py")
agent.skill(Skill("python", "Lists files", read_only=True))(lambda _: subprocess.check_output(["sh", "probe.sh"], text=True))
`,
};

describe.skipIf(problem !== undefined)('a host', () => {
  // The last one stands for a GPU's device file.
  const usable = [machine.write('data/inputs.txt', 'data'), '/dev/zero'];
  const probe = async (skill: string) => (await machine.run('call', skill, 'now')).trim().split('\n');
  const listNotes = async () =>
    JSON.stringify(JSON.parse((await machine.try('doctor', '--json')).out).problems);

  /** Writes the paths that the probes try, and returns the secret ones. Some have the id of a process. */
  async function writePaths(): Promise<string[]> {
    const { pid } = (await machine.status()).service!;
    const ofService = ['service.env', 'node/token', 'key', 'ampmesh-recovery.key', 'agents/state.key'];
    const secretFiles = [
      ...[...ofService, ...globSync(['running/*.json', 'deployers/*/pass'], { cwd: disk })].flatMap(
        (file) => [join(own, file), join(disk, file)],
      ),
      machine.write('.ampmesh/node/token', 'the token of the login node'),
      machine.write('.ampmesh/clusters/login-default/order.json', '{}'),
      join(machine.home, 'provider.key'),
      `/proc/${pid}/environ`,
      `/proc/${pid}/root${disk}/service.env`,
    ];
    machine.write('../paths.txt', `${[...secretFiles, ...usable].join('\n')}\n`);
    return secretFiles;
  }

  beforeAll(async () => {
    mkdirSync(dirname(own), { recursive: true });
    mkdirSync(disk);
    symlinkSync(disk, own);
    const { python } = await openSharedVenv();
    Object.assign(machine.env, { PATH: `${dirname(python)}:${machine.env.PATH}`, HF_HOME: '/scratch/hf' });
    await machine.run('up', '--name', 'lab', ...(await ownPortFlags()));

    machine.write('provider.key', 'a-key-in-a-file');
    const model = (key: string) =>
      `can: Writes\nmodel: { url: http://127.0.0.1:1/v1, name: none, key: ${key} }\n`;
    Object.assign(machine.env, { LAB_KEY: 'key-of-another-part', OWN_KEY: 'key-of-the-deployment' });
    await machine.try('add', machine.write('writer.yaml', model('env:LAB_KEY')));
    await machine.try('add', machine.write('editor.yaml', model('file:provider.key')));
    await machine.run('deploy', 'allow');

    await writePaths();

    for (const [name, text] of Object.entries(project)) machine.write(`app/${name}`, text);
    await machine.run('deploy', 'app', '--trial', '1s', '--env', 'OWN_KEY');
  }, 400_000);

  afterAll(async () => {
    await machine.killAll();
    rmSync(folder, { recursive: true, force: true, maxRetries: 3 });
  });

  test.each(['typescript', 'python', 'command'])(
    'hides its keys from the children of a %s replica',
    async (skill) => {
      expect(await probe(skill)).toEqual([...usable, 'key-of-the-deployment,,/scratch/hf']);
    },
  );

  test('hides them from install scripts', async () => {
    expect(readFileSync(installedFile, 'utf8').trim().split('\n')).toEqual([...usable, ',,/scratch/hf']);
    expect(await listNotes()).not.toContain('Deployed code can read');
  });

  test('lists the skill of a YAML agent among its tools', async () => {
    const tools: { id: string }[] = JSON.parse(await machine.run('tools', 'list', '--json'));
    expect(tools.map(({ id }) => id)).toEqual(expect.arrayContaining(['command', 'writer', 'ts/typescript']));
  });

  test('without bubblewrap, runs nothing that was allowed as confined, and keeps running an earlier deployer', async () => {
    chmodSync(machine.write('broken/bwrap', '#!/bin/sh\necho "bwrap: No permissions" >&2; exit 1\n'), 0o755);
    machine.env.PATH = `${join(machine.home, 'broken')}:${machine.env.PATH}`;
    await machine.run('down');
    await machine.try('up', '--detach');
    await machine.until(({ problems }) => problems.some(({ what }) => what.includes('No permissions')));

    // Release 0.13.0 has not written this field.
    const state = readFileSync(join(own, 'service.yaml'), 'utf8');
    machine.write('../disk/service.yaml', state.replace(/ *confine: true\n/, ''));
    await machine.untilOutput(/service\.env/, 'call', 'typescript', 'now');
    // This also shows that the probe can find each file.
    const secretFiles = await writePaths();
    expect((await probe('python')).slice(0, -1)).toEqual([...secretFiles, ...usable]);
    expect(await listNotes()).toMatch(/Deployed code can read .* on lab/);
  });

  test('without bubblewrap, allows a new deployer only with --unconfined', async () => {
    await machine.run('deploy', 'revoke');
    expect(await machine.try('deploy', 'allow')).toMatchObject({
      said: expect.stringMatching(/AMP-2107.*--unconfined/s),
    });
    expect((await machine.status()).service!.parts.map(({ kind }) => kind)).not.toContain('deployer');
    expect(await machine.run('deploy', 'allow', '--unconfined')).toContain('read your files and keys');
  });
});
