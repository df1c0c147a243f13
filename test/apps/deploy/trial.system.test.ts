/** How the process of a replica counts its calls, and which failures a caller sees during a trial. */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { describeHost, startHost } from '../../../apps/launch/host/host-process.ts';
import type { CallCounts } from '../../../apps/launch/host/host-protocol.ts';
import { SupervisedHost } from '../../../apps/launch/host/supervised-host.ts';
import { requestTask } from '../../../client.ts';
import { nodesInProcess } from '../../harness/nodes.ts';
import { createVenv } from '../../python/venv.ts';

const sources = {
  typescript: `
import { defineAgent, defineSkill } from 'ampmesh/client';
class Missing extends Error {}
const handle = (text: string) => {
  if (text === 'hang') return new Promise<string>(() => undefined);
  throw text === 'declared' ? new Missing() : new Error('broken at ' + process.env.DB_URL + '?' + new URLSearchParams({ db: process.env.DB_URL }));
};
const read = defineSkill({ name: 'read', description: 'Reads', readOnly: true, errors: [Missing] });
const write = defineSkill({ name: 'write', description: 'Writes' });
export const agent = defineAgent({ name: 'typescript', skills: [read.handle(handle), write.handle(handle)] });
`,
  python: `
import asyncio, os, urllib.parse
from ampmesh import Agent, Skill
class Missing(Exception): pass
async def handle(text: str) -> str:
    if text == "hang":
        await asyncio.Future()
    raise Missing() if text == "declared" else ValueError("broken at " + os.environ["DB_URL"] + "?" + urllib.parse.urlencode({"db": os.environ["DB_URL"]}))
agent = Agent("python")
agent.skill(Skill("read", "Reads", read_only=True, errors=[Missing]))(handle)
agent.skill(Skill("write", "Writes"))(handle)
`,
};

const mesh = nodesInProcess();
beforeAll(async () => {
  const [{ agentUrl, agentToken }] = await Promise.all([
    mesh.start(),
    createVenv(mesh.folder).then((venv) => venv.install('websockets')),
  ]);
  const variables = {
    AMPMESH_NODE: agentUrl,
    AMPMESH_TOKEN: agentToken,
    AMPMESH_SECRETS: 'DB_USER,DB_URL',
    DB_USER: 'reporter',
    DB_URL: 'db://reporter:password@host',
    VIRTUAL_ENV: join(mesh.folder, 'venv'),
  };
  for (const [name, value] of Object.entries(variables)) vi.stubEnv(name, value);
});
afterAll(() => mesh.stop());

test.each(['typescript', 'python'] as const)(
  'in %s, only undeclared errors of idempotent skills go to another replica, until the trial ends',
  async (language) => {
    const file = join(mesh.folder, language === 'python' ? 'app.py' : 'app.ts');
    writeFileSync(file, sources[language]);
    let counts: CallCounts | undefined;
    vi.stubEnv('AMPMESH_HOME', join(mesh.folder, 'first'));
    const host = startHost(language, {
      onText: () => undefined,
      onEvent(event) {
        if (event.kind === 'calls') counts = event.counts;
      },
    });
    vi.stubEnv('AMPMESH_HOME', join(mesh.folder, 'second'));
    const second = startHost(language, { onText: () => undefined, onEvent: () => undefined });
    try {
      expect(await host.load([file])).not.toHaveProperty('problem');
      expect(await host.start({ isOnTrial: true })).toBe(true);
      const caller = await mesh.attach(0, 'caller');
      const old = await mesh.attach(0, 'old');
      old.calls.serve('*', () => 'from the old version');
      const canary = ((await caller.query('agents')).items as { name: string; did: typeof old.did }[]).find(
        ({ name }) => name.startsWith(language),
      )!;
      const call = (skill: string, value: string, timeoutMs = 60_000) =>
        caller.calls
          .call(
            { skill, value, timeoutMs, isIdempotent: skill === 'read' },
            { replicas: (isRetry) => [isRetry ? old : canary] },
          )
          .catch(({ facts }) => facts.outcome);
      expect([await call('read', 'x'), await call('read', 'declared'), await call('write', 'x')]).toEqual([
        'from the old version',
        'failed',
        'failed',
      ]);
      await expect
        .poll(() => counts)
        .toMatchObject({ open: 0, done: 1, failed: 2, problem: expect.stringContaining('broken') });
      await call('write', 'hang', 1_000);
      await expect.poll(() => counts).toMatchObject({ open: 0, failed: 3 });
      // A question of `ask` arrives as a task.
      await expect(requestTask(caller, canary.did, 'x', { skill: 'read' })).rejects.toThrow(
        'broken at [DB_URL]?db=[DB_URL]',
      );
      await expect.poll(() => counts).toMatchObject({ open: 0, failed: 4 });
      host.endTrial();
      await expect.poll(() => call('read', 'x')).toBe('failed');
      await expect(
        caller.calls.call({ skill: 'write', value: 'x', timeoutMs: 60_000 }, { replicas: () => [canary] }),
      ).rejects.toThrow('broken at [DB_URL]');
      // During an upgrade, two replicas share a node.
      await second.load([file]);
      expect(await second.start({ isOnTrial: false })).toBe(true);
    } finally {
      for (const hostProcess of [host, second]) hostProcess.kill();
    }
  },
);

test('a Python host answers pings from its event loop, so one whose loop is blocked is killed', async () => {
  const file = join(mesh.folder, 'stuck.py');
  const source = [
    'import asyncio, time',
    'from ampmesh import Agent',
    'agent = Agent("stuck")',
    '@agent.on_start',
    'async def block():',
    '    await asyncio.sleep(4)',
    '    print("blocks")',
    '    time.sleep(600)',
  ];
  writeFileSync(file, source.join('\n'));
  // 30 pings take less time than the agent awaits.
  vi.stubEnv('AMPMESH_TEST_PING_MS', '100');

  const lines: string[] = [];
  const crashed = Promise.withResolvers<string>();
  const host = new SupervisedHost({
    launch: () => describeHost('python', { cwd: mesh.folder, env: process.env }),
    load: () => ({ load: [file] }),
    start: () => ({}),
    log: (line) => lines.push(line),
    onStarted: () => undefined,
    onCrash: crashed.resolve,
  });

  expect(await crashed.promise.finally(() => host.process.stop())).toContain('did not respond');
  expect(lines).toContain('blocks');
});
