/** Nodes with the default index beside a node of each earlier release. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { nodesAsProcesses, until } from '../harness/nodes.ts';
import { installEarlierDependencies } from '../package/unpack-release.ts';
import { discover } from './discover.ts';

// The first release refuses variables that it does not know.
vi.stubEnv('AMPMESH_MODEL_URLS', undefined);

test('every agent finds and reaches the agents at nodes of all three releases', async () => {
  const mesh = nodesAsProcesses();
  onTestFinished(() => mesh.stop());
  // The first release imports a formatter for terminals that is no longer a dependency. It is not called on a pipe.
  mkdirSync(join(mesh.folder, 'node_modules/pino-pretty'), { recursive: true });
  writeFileSync(join(mesh.folder, 'node_modules/pino-pretty/index.js'), 'module.exports = undefined;');
  await mesh.start();
  for (const commit of ['0c10ee5', '5c722ab']) {
    const release = join(mesh.folder, commit);
    mkdirSync(release);
    execFileSync('sh', ['-ec', 'git archive "$0" | tar x -C "$1"', commit, release]);
    symlinkSync(installEarlierDependencies(), join(release, 'node_modules'));
    await mesh.start({ command: join(release, 'cli/ampmesh.js') });
  }
  const skills = ['Translate French contracts', 'Repair bicycles', 'Tune PostgreSQL queries'];
  const agents = await Promise.all(skills.map((text, at) => mesh.attach(at, `agent-${at}`, [{ text }])));
  const received: string[] = [];
  for (const agent of agents)
    agent.on('message', ({ type, from }) => type === 'question' && received.push(from));
  for (const asker of agents)
    for (const [at, wanted] of agents.entries()) {
      if (wanted === asker) continue;
      await until(async () => (await discover(asker, skills[at]!)).hits[0]?.agent === wanted.did);
      await asker.send({ type: 'question', to: wanted.did, content: 'Are you there?' });
    }
  await until(() => received.length === 6);
  expect(new Set(received).size).toBe(3);
});
