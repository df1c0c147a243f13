/** Each command of the table of rights, run against a node with each kind of token. */

import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { exitCodes } from '../../../cli/terminal/exit.ts';
import { commands, mayRole } from '../../../node/permissions/index.ts';
import { openIntegrations } from '../../../server/integrations.ts';
import { createRepository } from '../../apps/board/repositories.ts';
import { nodesInProcess } from '../../harness/nodes.ts';
import { runCommand } from './scene.ts';

const mesh = nodesInProcess({ openIntegrations });
const startedIn = process.cwd();
const behaviour = join(mesh.folder, 'idle.mjs');
const evalCases = join(startedIn, 'examples/eval/simple.yaml');
const someId = '01890a5d-ac96-774b-bcce-b302099a8057';
/** What a command needs beside its name to get as far as the node, and to end by itself. */
const needs: Readonly<Record<string, readonly string[]>> = {
  ask: ['Anybody?', '--timeout', '1', '--out', join(mesh.folder, 'out')],
  queue: ['add', 'pictures', 'a.png'],
  task: ['list'],
  deploy: ['invite'],
  land: ['--test', 'true', '--once'],
  discover: ['paints'],
  search: ['paints'],
  share: [join(mesh.folder, 'shared'), '--open'],
  'decisions ask': ['Now?', '--option', 'yes', 'no', '--who', 'paints'],
  'agent run': [behaviour, '--for', '0.3'],
  'agent improve': [join(mesh.folder, 'agent.yaml'), '--cases', evalCases, '--dry-run'],
  rate: ['good'],
  correct: ['It is blue.'],
  trial: ['a', 'b', '--cases', join(mesh.folder, 'cases.yaml')],
  why: [someId],
  call: ['paint', 'a wall'],
  run: ['list'],
  forget: ['nobody'],
  graph: ['query', '--space', 'commons'],
  traces: ['--space', 'commons'],
};
/** Members and owners hold an agent's token, and a command is no member of anything. */
const tokens = new Map<'nobody' | 'asker' | 'agent' | 'operator', string>();

beforeAll(async () => {
  vi.stubEnv('AMPMESH_HOME', join(mesh.folder, 'home'));
  // `task` and `land` use the repository of the current folder.
  process.chdir(createRepository(mesh.folder));
  writeFileSync(behaviour, "export default () => ({ capability: 'Waits', on() {} });");
  writeFileSync(join(mesh.folder, 'cases.yaml'), '- { ask: Why, expect: because }');
  writeFileSync(join(mesh.folder, 'agent.yaml'), '{ can: Waits, model: mesh/any }');
  mkdirSync(join(mesh.folder, 'shared'));
  writeFileSync(join(mesh.folder, 'shared', 'notes.md'), 'Tea is served at four.');
  const node = await mesh.start();
  const made = await runCommand(node, ...'token create --name askers --may ask --until 1h --json'.split(' '));
  tokens
    .set('nobody', 'wrong')
    .set('asker', JSON.parse(made.text).token)
    .set('agent', node.agentToken)
    .set('operator', node.token);
});
afterAll(() => {
  process.chdir(startedIn);
  return mesh.stop();
});

// `mcp` serves its stdin with any token and refuses tool by tool; `table.test.ts` asks for each tool.
// `invite` takes no token, but reads the node's own data folder; `table.test.ts` checks its route.
const talking = Object.entries(commands).flatMap(([name, operation]) =>
  operation === undefined || name === 'mcp' || name === 'invite' ? [] : [{ name, operation }],
);

test.each(talking)(
  'ampmesh $name works for the permissions in the table, and gives others an error',
  async ({ name, operation }) => {
    for (const [role, token] of tokens) {
      // A permitted `share` runs until it is stopped; `test/apps/documents/` covers that.
      if (name === 'share' && mayRole(role, operation)) continue;
      // `chat` reads questions until its input ends.
      if (name === 'chat') vi.spyOn(process, 'stdin', 'get').mockReturnValueOnce(Readable.from([]) as never);
      const { code, text } = await runCommand(
        { ...mesh.nodes[0]!, token },
        ...name.split(' '),
        ...(needs[name] ?? []),
      );
      // A permitted command may still find nothing or time out.
      const wanted = mayRole(role, operation)
        ? [exitCodes.ok, exitCodes.failure, exitCodes.timeout]
        : [exitCodes.denied];
      expect
        .soft(wanted, `${role}: ${text}`)
        .toContain(/No agent (was found|called)/.test(text) ? exitCodes.failure : code);
    }
  },
);
