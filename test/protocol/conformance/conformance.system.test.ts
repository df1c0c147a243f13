/** `ampmesh conformance`, as a third party runs it, and whether an agent that passes it can work in a real team. */

import { execFile, spawn } from 'node:child_process';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { ask, serveModel } from '../../../client.ts';
import { openLlm } from '../../../server/index.ts';
import type { ConformanceReport } from '../../../testing/conformance/run-conformance.ts';
import { bin } from '../../harness/command.ts';
import { type ModelServer, startModelServer } from '../../harness/model-server.ts';
import { nodesInProcess, until } from '../../harness/nodes.ts';
import { isGate } from '../../tiers.ts';

const member = join(import.meta.dirname, 'member.ts');
const example = (name: string) => join(import.meta.dirname, '../../../examples', name);
let models: ModelServer;

beforeAll(async () => {
  models = await startModelServer();
});
afterAll(() => models.stop());

function runKit(
  command: readonly string[],
  ...flags: string[]
): Promise<ConformanceReport & { code: unknown }> {
  const env = { ...process.env, AMPMESH_MODEL_URLS: models.url };
  return new Promise((resolve) =>
    execFile(
      process.execPath,
      [bin, 'conformance', '--json', ...flags, '--', ...command],
      { env },
      (error, stdout, stderr) =>
        resolve({ code: error?.code ?? 0, ...JSON.parse(stdout || JSON.stringify({ stderr })) }),
    ),
  );
}

test.each([
  ['an agent without the library', 'bidder', member, []],
  ['an LLM agent', 'bidder', example('llm-agent.ts'), []],
  ['a rule-based expert', 'contributor', join(import.meta.dirname, 'contributor.ts'), []],
  ['a worker', 'plain', example('worker.ts'), ['--plain']],
])('%s passes every rule of the role %s', async (_, role, file, flags) => {
  const { broken, ...report } = await runKit([process.execPath, file], ...flags);
  expect(broken).toBeUndefined();
  expect(report).toMatchObject({ code: 0, ok: true, role, untested: [] });
});

test.skipIf(isGate).each([
  ['skips-grant', 'B1'],
  ['overspends', 'B3'],
  ['no-heartbeat', 'W3'],
  ['wrong-fencing', 'W4'],
  ['unknown-kind', 'C2'],
  ['repeats-work', 'C5'],
  ['forgets-identity', 'C4'],
])('an agent with the fault %s breaks rule %s', async (fault, rule) => {
  expect(await runKit([process.execPath, member, fault])).toMatchObject({
    code: 99,
    ok: false,
    broken: { rule },
  });
});

test('a program that exits is reported with its output, and a missing one is a usage error', async () => {
  const crashed = await runKit([process.execPath, '-e', 'console.error("no config"); process.exit(3)']);
  expect(crashed).toMatchObject({ code: 99, broken: { rule: 'C1' }, output: 'no config\n', passed: [] });
  expect(await runKit([join(import.meta.dirname, 'absent')])).toMatchObject({
    code: 2,
    error: { code: 'AMP-1502' },
  });
});

test.each(['leads', 'follows'])(
  'the agent without the library %s in a budgeted job with an LLM agent',
  async (part) => {
    const mesh = nodesInProcess();
    onTestFinished(() => mesh.stop());
    const node = await mesh.start();
    const env = { AMPMESH_NODE: node.agentUrl, AMPMESH_TOKEN: node.agentToken };
    const child = spawn(process.execPath, [member], { env, stdio: 'inherit' });
    onTestFinished(() => void child.kill());
    const can = 'Answers questions about mountains';
    const requester = await mesh.attach(0, 'requester');
    const other = await mesh.attach(0, 'other', [{ text: can }]);
    serveModel(other, { can, models: [await openLlm({ url: models.url, name: 'plausible' })] });
    const findMember = async () => (await requester.listAgents()).find(({ name }) => name === 'raw-member');
    await until(async () => (await findMember()) !== undefined);
    const { did } = (await findMember())!;
    const request = part === 'leads' ? { query: 'A question about rivers' } : { query: can, vote: 2 };
    const result = await ask(requester, { ...request, only: [did, other.did], budget: { tokens: 50_000 } });
    expect(result.unmet.filter(({ text }) => text !== 'A decision')).toEqual([]);
    const answer = result.contributions.find(({ meets }) => meets.includes('team-answer'));
    expect(answer?.author).toBe(part === 'leads' ? did : other.did);
    expect(result.contributions.map(({ author }) => author)).toContain(did);
    expect(result.spent?.by).toContainEqual({ agent: did, tokens: 100, calls: 1 });
  },
);

test('typed skills pass their rules, and a stream that ignores the window does not', async () => {
  const run = (flags: string, ...fault: string[]) =>
    runKit(
      [process.execPath, join(import.meta.dirname, 'skills.ts'), ...fault],
      '--input',
      '{"text":"a b c"}',
      ...flags.split(' '),
    );
  expect(await run('--skill first')).toMatchObject({ code: 0, role: 'skill', untested: [] });
  expect(await run('--skill split --stream')).toMatchObject({ code: 0, role: 'stream', untested: [] });
  expect(await run('--skill split --stream', 'hasty')).toMatchObject({ code: 99, broken: { rule: 'S4' } });
});
