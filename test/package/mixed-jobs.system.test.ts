/** Nodes and agents of release 0.3.0 and of this tree complete jobs together, in every role. */
import { execFile, spawn } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { bin } from '../harness/command.ts';
import { nodesAsProcesses, until } from '../harness/nodes.ts';
import { type ModelServer, startModelServer } from '../models/model-server.ts';
import { unpackRelease } from './unpack-release.ts';

type Release = 'old' | 'new';

const mesh = nodesAsProcesses();
const commands = { old: join(mesh.folder, 'old/cli/ampmesh.js'), new: bin };
const endings: (() => unknown)[] = [];
let llm: ModelServer;

function optionsOf(release: Release) {
  const { agentUrl, agentToken } = mesh.nodes[release === 'old' ? 0 : 1]!;
  const own = {
    AMPMESH_NODE: agentUrl,
    AMPMESH_TOKEN: agentToken,
    AMPMESH_HOME: join(mesh.folder, `home-${release}`),
  };
  return { cwd: mesh.folder, env: { ...process.env, ...own } };
}

/** The lead gives the lawyer a subtask and the review. The lawyer asks for one change. */
function reply(prompt: unknown): { text: string } {
  const text = JSON.stringify(prompt);
  const lawyer = /lawyer-\w+-0/.exec(text)?.[0];
  const tasks = [{ agent: lawyer, task: 'State the term', after: [] }];
  if (text.includes('Choose the cheapest plan'))
    return { text: JSON.stringify({ plan: { action: 'split', tasks, reviewer: lawyer } }) };
  if (text.includes('Review the last text')) return { text: '{"verdict": "change", "why": "Be polite."}' };
  if (text.includes('Do only your task')) return { text: 'The term is two years.' };
  return {
    text: `${text.includes('Be polite') ? 'Gladly. ' : ''}${/The term is \w+ years/.exec(text)?.[0]} [1].`,
  };
}

beforeAll(async () => {
  unpackRelease('0.3.0', join(mesh.folder, 'old'));
  llm = await startModelServer({ scripts: { scripted: reply } });
  for (const release of ['old', 'new'] as const) {
    await mesh.start({ command: commands[release] });
    const files = Object.entries({ writer: 'Writes letters about leases', lawyer: 'Knows patent law' }).map(
      ([name, can]) => {
        const file = `${name}-${release}.yaml`;
        writeFileSync(
          join(mesh.folder, file),
          JSON.stringify({ can, model: { url: llm.url, name: 'scripted' } }),
        );
        return file;
      },
    );
    const host = spawn(process.execPath, [commands[release], 'agent', 'run', ...files], {
      ...optionsOf(release),
      stdio: 'ignore',
    });
    endings.push(() => host.kill('SIGKILL'));
  }
  for (const at of [0, 1]) {
    const watcher = await mesh.attach(at, `watcher-${at}`);
    await until(
      async () =>
        (await watcher.listAgents()).filter(
          ({ name, isOnline, capabilities }) =>
            /^(writer|lawyer)/.test(name) && isOnline && capabilities.length > 0,
        ).length === 4,
    );
  }
});

afterAll(async () => {
  for (const end of endings) end();
  await Promise.all([mesh.stop(), llm.stop()]);
});

test.each<[Release, Release, Release]>([
  ['old', 'new', 'new'],
  ['old', 'new', 'old'],
  ['old', 'old', 'new'],
  ['new', 'old', 'old'],
  ['new', 'old', 'new'],
  ['new', 'new', 'old'],
])(
  'a budgeted job with a review completes with requester %s, lead %s and member %s',
  async (requester, lead, member) => {
    const args = [
      'ask',
      'Write a letter about the lease',
      '--agent',
      `writer-${lead}-0,lawyer-${member}-0`,
      '--budget',
      'calls=40',
      '--json',
    ];
    const { stdout } = await promisify(execFile)(
      process.execPath,
      [commands[requester], ...args],
      optionsOf(requester),
    );
    expect(JSON.parse(stdout)).toMatchObject({
      end: 'complete',
      answer: expect.stringContaining('Gladly. The term is two years [1].'),
      team: { leads: [`writer-${lead}-0`], coalition: [{ doneBy: `lawyer-${member}-0` }] },
      spent: { calls: 5 },
    });
  },
);
