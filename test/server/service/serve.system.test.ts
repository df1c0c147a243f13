/** `ampmesh add --serve` on a real service, with mocks of vLLM and a real llama-server. */

import { execFileSync } from 'node:child_process';
import { existsSync, globSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { loadSkills } from '../../../apps/cluster/planned-skills.ts';
import { isAlive } from '../../../protocol/machines/is-alive.ts';
import { openMockVllm } from '../../apps/cluster/open-mock-vllm.ts';
import { fromRoot } from '../../harness/integration-mesh.ts';
import { hasOwnLlm } from '../../harness/real-llm.ts';
import { ownPortFlags, ServiceMachine } from '../../harness/service-machine.ts';
import { openSharedVenv } from '../../python/venv.ts';

const folder = mkdtempSync(join(tmpdir(), 'ampmesh-serve-'));
const machine = new ServiceMachine(join(folder, 'lab'));
const vllm = openMockVllm(join(folder, 'vllm'), { error: 'torch.OutOfMemoryError: CUDA out of memory' });
const listLive = () => vllm.list('start').filter(({ pid }) => isAlive(pid));

async function request(path: string, body?: object): Promise<Response> {
  const [record] = globSync(join(machine.home, '.ampmesh/running/*.json'));
  const { httpUrl, tokenFile } = JSON.parse(readFileSync(record!, 'utf8'));
  const token = readFileSync(tokenFile, 'utf8').trim();
  const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' };
  return fetch(httpUrl + path, { headers, ...(body && { method: 'POST', body: JSON.stringify(body) }) });
}

const chat = (model: string) =>
  request('/v1/chat/completions', { model, max_tokens: 4, messages: [{ role: 'user', content: 'Hello' }] });
const readMetrics = async () => (await request('/metrics')).text();
const untilServers = (name: string, states: string) =>
  machine.untilPart(name, ({ servers }) => servers?.map(({ state }) => state).join() === states);

const up = (...flags: readonly string[]) => machine.run('up', '--detach', ...flags);

/** A process and all its descendants. */
function listFamily(pid: number): number[] {
  const rows = execFileSync('ps', ['-eo', 'pid=,ppid='], { encoding: 'utf8' }).trim().split('\n');
  const pairs = rows.map((row) => row.trim().split(/\s+/).map(Number));
  const family = [pid];
  for (const parent of family) {
    family.push(...pairs.filter((pair) => pair[1] === parent).map(([child]) => child!));
  }
  return family;
}

beforeAll(async () => up('--name', 'lab', ...(await ownPortFlags())), 300_000);

afterAll(async () => {
  await machine.killAll();
  rmSync(folder, { recursive: true, force: true, maxRetries: 3 });
});

test('a command without a port, or flags for a server without one, are refused', async () => {
  expect(await machine.try('add', '--serve', 'vllm serve x')).toMatchObject({
    said: expect.stringContaining('{port}'),
  });
  expect((await machine.try('add', 'ollama', '--gpus', '2')).said).toContain('--gpus does not apply');
  expect((await machine.status()).service!.parts).toEqual([]);
});

test('each group of GPUs gets a server, which is failing with its cause, then loading, and then shared', async () => {
  const shell = {
    CUDA_VISIBLE_DEVICES: '1,2,4,5,7',
    HF_HOME: '/scratch/hf',
    HF_TOKEN: 'named-secret',
    OTHER_KEY: 'other',
  };
  Object.assign(machine.env, shell);
  await machine.try('add', '--serve', vllm.command, '--gpus', '2', '--env', 'HF_TOKEN');
  for (const name of Object.keys(shell)) delete machine.env[name];

  const failing = await untilServers('models', 'failing,failing');
  expect(failing).toMatchObject({ state: 'failing', problem: expect.stringContaining('CUDA out of memory') });
  expect(failing.notice).toContain('GPU 7');
  expect(await machine.run('logs', 'models')).toMatch(/GPU 4,5.*Loading weights/);

  vllm.setRules({});
  expect(await untilServers('models', 'serving,serving')).toMatchObject({ state: 'running' });
  const variables = listLive().map(({ env }) => [
    env!.CUDA_VISIBLE_DEVICES,
    env!.HF_HOME,
    env!.HF_TOKEN,
    env!.OTHER_KEY,
  ]);
  expect(variables.sort()).toEqual(
    ['1,2', '4,5'].map((gpus) => [gpus, '/scratch/hf', 'named-secret', undefined]),
  );
  expect(readFileSync(join(machine.home, '.ampmesh/service.yaml'), 'utf8')).not.toContain('named-secret');

  vllm.setRules({ isLoading: true });
  process.kill(listLive().find(({ env }) => env!.CUDA_VISIBLE_DEVICES === '1,2')!.pid, 'SIGKILL');
  await machine.untilPart('models', ({ servers }) => servers?.[0]?.state !== 'serving');
  expect((await chat('mock-8b')).status).toBe(200);
  vllm.setRules({});
  await untilServers('models', 'serving,serving');
});

test('the metrics have each model’s busy slots, and each batch’s counts', async () => {
  await machine.run('add', fromRoot('examples/dialogue/typescript/dialogue.ts'));
  vllm.setRules({ replyMs: 5_000 });
  const questions = fromRoot('examples/dialogue/questions.jsonl');
  await machine.untilOutput(/discuss/, 'tools');
  await machine.run(
    'call',
    'discuss',
    '--each',
    questions,
    '--name',
    'three',
    '--concurrency',
    '2',
    '--detach',
  );

  await expect.poll(readMetrics).toMatch(/^ampmesh_model_busy_slots\{model="mock-8b",machine="lab"\} 2$/m);
  await expect
    .poll(readMetrics)
    .toMatch(/^ampmesh_batch_inputs\{batch="three:\w+",skill="discuss",state="running"\} 2$/m);
  vllm.setRules({});
  await expect.poll(readMetrics).not.toContain('ampmesh_batch_inputs{');
  expect((await machine.run('run', 'result', 'three')).match(/"answer":"B"/g)).toHaveLength(3);
});

test('after SIGTERM to every process, as from Slurm, running work finishes before the node stops', async () => {
  const mark = join(folder, 'began');
  const slow = machine.write(
    'slow.ts',
    `import { writeFileSync } from 'node:fs';
    import { defineAgent, defineSkill } from 'ampmesh';
    const send = defineSkill({ name: 'send', description: 'Sends a mail' });
    export const mailer = defineAgent({ name: 'mailer', skills: [send.handle(async () => {
      writeFileSync(${JSON.stringify(mark)}, '');
      await new Promise((done) => setTimeout(done, 6_000));
      return 'sent';
    })] });`,
  );
  await machine.run('add', slow);
  await machine.untilOutput(/mailer\/send/, 'tools');
  const { pid } = (await machine.status()).service!;
  const family = listFamily(pid);
  const startCount = vllm.list('start').length;
  const calling = machine.try('call', 'send', 'hello');

  await expect.poll(() => existsSync(mark)).toBe(true);
  for (const member of family) process.kill(member, 'SIGTERM');
  expect(await calling).toMatchObject({ code: 0, out: 'sent\n' });
  await expect.poll(() => family.filter(isAlive)).toEqual([]);
  expect(vllm.list('start')).toHaveLength(startCount);

  await up();
  await machine.run('remove', 'slow');
});

test('at `down`, the servers answer until the agents have finished', async () => {
  await untilServers('models', 'serving,serving');
  await machine.untilOutput(/discuss/, 'tools');
  vllm.setRules({ replyMs: 1_000 });
  const { pid } = (await machine.status()).service!;
  const replyCount = vllm.list('reply').length;
  const calling = machine.try('call', 'discuss', '{"question": "Why?"}');

  await expect.poll(() => vllm.list('reply').length).toBeGreaterThan(replyCount);
  process.kill(pid, 'SIGTERM');
  expect(await calling).toMatchObject({ code: 0, out: expect.stringMatching(/"answer": ?"B"/) });
  await expect.poll(() => isAlive(pid)).toBe(false);
  expect(listLive()).toEqual([]);

  await up();
  await machine.run('remove', 'dialogue');
});

test('the Python dialogue tells its input’s schema before it runs, and gives the same answer', async () => {
  const file = fromRoot('examples/dialogue/python/dialogue.py');
  const { python } = await openSharedVenv();
  machine.env.PATH = `${dirname(python)}:${machine.env.PATH}`;
  vi.stubEnv('PATH', machine.env.PATH);
  expect(await loadSkills([file], folder)).toMatchObject({
    skills: [{ name: 'discuss', input: { required: ['question'] } }],
  });

  vllm.setRules({});
  await untilServers('models', 'serving,serving');
  await machine.run('add', file);
  await machine.untilOutput(/"answer": ?"B"/, 'call', 'discuss', '{"question": "Why?"}');
  await machine.run('remove', 'dialogue');
});

test('no server outlives a service whose processes are all killed', async () => {
  await untilServers('models', 'serving,serving');
  expect(listLive()).toHaveLength(2);
  await machine.killAll();
  await expect.poll(listLive).toEqual([]);

  await up();
  await machine.run('remove', 'models');
  expect(listLive()).toEqual([]);
});

test.runIf(hasOwnLlm({ size: '135M', server: 'llama.cpp' }))(
  'a real llama-server returns after kill -9, and ends with a killed service',
  async () => {
    const cache = process.env.XDG_CACHE_HOME ?? join(process.env.HOME!, '.cache');
    const command = `XDG_CACHE_HOME=${cache} ${fromRoot('scripts/serve-test-model.sh')} {port} 135M llama.cpp`;
    await machine.run('add', '--serve', command, '--name', 'llama');
    const { pid } = await untilServers('llama', 'serving');
    const findServer = () =>
      listFamily(pid!).find(
        (member) => readFileSync(`/proc/${member}/comm`, 'utf8').trim() === 'llama-server',
      );
    await expect.poll(async () => (await chat('smollm2')).status).toBe(200);

    const first = findServer()!;
    process.kill(first, 'SIGKILL');
    await expect.poll(async () => (await chat('smollm2')).status).toBe(200);
    const second = findServer()!;
    expect(second).not.toBe(first);

    process.kill((await machine.status()).service!.pid, 'SIGKILL');
    await expect.poll(() => isAlive(second)).toBe(false);
  },
);
