/** Work that a release left unfinished is completed after the node and the agents are upgraded. */
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFinished, test, vi } from 'vitest';
import {
  connectAgent,
  fromStore,
  openFlows,
  readAgentKey,
  resumeCoalitions,
  resumeContracts,
  serveCoalitions,
  serveContracts,
} from '../../client.ts';
import { openSqliteStore } from '../../node/adapters/index.ts';
import { bin } from '../harness/command.ts';
import { nodesAsProcesses } from '../harness/nodes.ts';
import { unpackRelease } from './unpack-release.ts';

// The first release refuses variables that it does not know.
vi.stubEnv('AMPMESH_MODEL_URLS', undefined);

test.each([
  ['0.1.0', false],
  ['0.2.0', true],
] as const)('work stored by %s is finished', async (version, hasQueues) => {
  const mesh = nodesAsProcesses();
  onTestFinished(() => mesh.stop());
  const release = join(mesh.folder, 'release');
  const old = await mesh.start({ command: unpackRelease(version, release) });
  const program = join(import.meta.dirname, 'leave-work.ts');
  await promisify(execFile)(process.execPath, [program, release, mesh.folder, old.agentUrl, old.agentToken]);
  await old.stop();

  const node = await mesh.restart(0, { command: bin });
  async function connect(name: string) {
    const key = await readAgentKey(readFileSync(join(mesh.folder, `${name}.key`), 'utf8'));
    const agent = await connectAgent({ nodes: [{ url: node.agentUrl, token: node.agentToken }], name, key });
    onTestFinished(() => agent.close());
    return { agent, store: fromStore(openSqliteStore({ file: join(mesh.folder, `${name}.db`) })) };
  }
  const offer = {
    cost: { tokens: 0, moneyMicros: 0, timeMs: 0 },
    quality: 0.9,
    confidence: 0.9,
    skills: ['sum'],
  };
  const handler = { consider: () => offer, work: () => '42' };
  const asker = await connect('asker');
  const member = await connect('member');
  const work = ({ goal, space }: { goal: string; space?: object | undefined }) => `${goal}: ${space && 42}`;
  onTestFinished(serveCoalitions(member.agent, { ...handler, work }, { store: member.store }).stop);
  const [coalition] = await resumeCoalitions(asker.agent, { store: asker.store });
  const [contract] = resumeContracts(asker.agent, { store: asker.store });
  const contractor = await connect('contractor');
  onTestFinished(serveContracts(contractor.agent, handler, { store: contractor.store }));

  expect(await contract).toMatchObject({ kind: 'result', result: { content: '42' } });
  expect((await coalition!.ended).results.get('sum')).toMatchObject({ content: 'Add up: 42' });
  if (!hasQueues) return;
  member.agent.queue('sums').serve(handler.work);
  expect(await asker.agent.queue('sums').result('task')).toBe('42');
  const flows = openFlows(asker.agent);
  await flows.answer('run', (await flows.show('run')).questions[0]!.id, 'approve');
  expect(await flows.result('run')).toMatchObject({ end: 'complete', output: 'paid' });
});
