/** `ampmesh deploy` on a real service, during a backlog of slow calls in each language. The tests are one story. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { survey } from '../deploy/scene.ts';
import { openSharedVenv } from '../python/venv.ts';
import { ownPortFlags, ServiceMachine } from '../service/service-machine.ts';
import type { CallEnd } from './deploy-caller.ts';
import { range } from './scene.ts';

const folder = mkdtempSync(join(tmpdir(), 'ampmesh-backlog-'));
const machine = new ServiceMachine(join(folder, 'host'));
const skills = ['bake', 'brew'];
const gate = join(folder, 'gate');
let caller: ReturnType<typeof machine.spawnProgram>;
let ends: AsyncIterator<string>;

/** A call takes 4 s while the gate file exists. Each answer has the version, the process, and two times. */
function writeProject({ isBroken = false } = {}): void {
  machine.write(
    'shop/baker.ts',
    `import { existsSync } from 'node:fs';
import { defineAgent, defineSkill } from 'ampmesh/client';
const bake = defineSkill({ name: 'bake', description: 'Bakes bread', llm: 'allow' });
let readyAt = 0;
async function work() {
  if (${isBroken}) throw new Error('no flour');
  const answer = [process.env.AMPMESH_AGENT_VERSION, process.pid, readyAt, Date.now()].join(' ');
  if (existsSync(${JSON.stringify(gate)})) await new Promise((done) => setTimeout(done, 4000));
  return answer;
}
export const baker = defineAgent({
  name: 'baker', concurrency: 1, skills: [bake.handle(work)], onStart: () => void (readyAt = Date.now()),
});`,
  );
  machine.write(
    'shop/brewer.py',
    `import asyncio, os, time
from ampmesh import Agent, Skill
brewer = Agent("brewer", at_once=1)
ready_at = [0]
brewer.on_start(lambda: ready_at.append(round(1000 * time.time())))
@brewer.skill(Skill("brew", "Brews tea", llm="allow"))
async def work(_: str) -> str:
    answer = f"{os.environ['AMPMESH_AGENT_VERSION']} {os.getpid()} {ready_at[-1]} {round(1000 * time.time())}"
    if os.path.exists(${JSON.stringify(gate)}):
        await asyncio.sleep(4)
    return answer
`,
  );
}

async function callAll(names: readonly string[]): Promise<CallEnd[]> {
  caller.stdin!.write(`${JSON.stringify(names)}\n`);
  return JSON.parse((await ends.next()).value);
}

/** Keeps the calls slow until `action` has ended. Returns the answers of each skill. */
async function duringBacklog(action: () => Promise<unknown>) {
  machine.write('../gate', '');
  const ending = callAll(skills.flatMap((skill) => range(80, () => skill)));
  await action();
  rmSync(gate);

  const all = await ending;
  expect(all.filter(({ error }) => error !== undefined)).toEqual([]);
  return skills.map((skill) =>
    all
      .filter((one) => one.skill === skill)
      .map(({ answer }) => answer!.split(' ').map(Number) as [number, number, number, number])
      .map(([version, pid, readyAt, startedAt]) => ({ version, pid, readyAt, startedAt })),
  );
}

beforeAll(async () => {
  machine.env.PATH = [dirname((await openSharedVenv()).python), machine.env.PATH].join(delimiter);
  await machine.run('up', '--name', 'host', ...(await ownPortFlags()));
  await machine.run('deploy', 'allow');
  writeProject();
  await machine.run('deploy', 'shop');

  const program = join(import.meta.dirname, 'deploy-caller.ts');
  caller = machine.spawnProgram([process.execPath, program], { stdio: ['pipe', 'pipe', 'inherit'] });
  ends = createInterface({ input: caller.stdout! })[Symbol.asyncIterator]();
  await callAll(skills);
});

afterAll(async () => {
  caller?.kill('SIGKILL');
  await machine.killAll();
  rmSync(folder, { recursive: true, force: true, maxRetries: 3 });
});

test('an upgrade fails none of the waiting calls, and the new version runs most of them', async () => {
  machine.write('shop/NOTES', 'The second version');
  for (const answers of await duringBacklog(() => machine.run('deploy', 'shop', '--trial', '2s')))
    expect(answers.filter(({ version }) => version === 2).length).toBeGreaterThan(40);
});

test('an added replica takes waiting calls within five seconds', async () => {
  async function scale(): Promise<void> {
    await machine.run('deploy', 'shop', '--replicas', '2');
    await new Promise((resolve) => setTimeout(resolve, 5_000));
  }

  for (const answers of await duringBacklog(scale)) {
    const addedAt = Math.max(...answers.map(({ readyAt }) => readyAt));
    const starts = answers.filter(({ readyAt }) => readyAt === addedAt).map(({ startedAt }) => startedAt);
    expect(new Set(answers.map(({ pid }) => pid)).size).toBe(2);
    expect(Math.min(...starts) - addedAt).toBeLessThan(5_000);
  }
});

test('a version that always fails passes a trial without calls, and is rolled back after its first calls', async () => {
  await machine.run('deploy', 'shop', '--replicas', '1');
  writeProject({ isBroken: true });
  expect(await machine.run('deploy', 'shop', '--trial', '2s')).toContain('Version 3 of shop runs');
  expect((await survey(machine)).deployments).toMatchObject([{ version: 3, isOnProbation: true }]);

  for (let at = 0; at < 3; at++)
    expect(await callAll(['bake'])).toMatchObject([{ error: expect.any(String) }]);
  await machine.untilOutput(/ready, version 2[\s\S]*Version 3 was rejected/, 'deploy', 'status');
  expect(await callAll(['bake'])).toMatchObject([{ answer: expect.stringMatching(/^2 /) }]);
});
