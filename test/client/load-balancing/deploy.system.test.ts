/** `ampmesh deploy` on a real service, during a backlog of slow calls in each language and of a YAML agent. The tests are one story. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { survey } from '../../apps/deploy/scene.ts';
import { ownPortFlags, ServiceMachine } from '../../harness/service-machine.ts';
import { openSharedVenv } from '../../python/venv.ts';
import type { CallEnd } from './deploy-caller.ts';
import { range } from './scene.ts';

const folder = mkdtempSync(join(tmpdir(), 'ampmesh-backlog-'));
const machine = new ServiceMachine(join(folder, 'host'));
const skills = ['bake', 'brew'];
/** The description of the YAML agent, which has no skill. */
const washing = 'Washes the dishes';
const gate = join(folder, 'gate');
let caller: ReturnType<typeof machine.spawnProgram>;
let ends: AsyncIterator<string>;

/** A call takes 4 s while the gate file exists. Each answer has the version and the process, and that of a skill also two times. */
function writeProject({ broken = '' } = {}): void {
  machine.write(
    'shop/baker.ts',
    `import { existsSync } from 'node:fs';
import { defineAgent, defineSkill } from 'ampmesh/client';
const bake = defineSkill({ name: 'bake', description: 'Bakes bread', llm: 'allow' });
let readyAt = 0;
async function work() {
  if (${broken === 'bake'}) throw new Error('no flour');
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
    if ${broken === 'brew' ? 'True' : 'False'}:
        raise RuntimeError("no water")
    answer = f"{os.environ['AMPMESH_AGENT_VERSION']} {os.getpid()} {ready_at[-1]} {round(1000 * time.time())}"
    if os.path.exists(${JSON.stringify(gate)}):
        await asyncio.sleep(4)
    return answer
`,
  );
  const script = `if test -e '${gate}'; then sleep 4; fi; echo $(cat VERSION) $PPID`;
  machine.write('shop/washer.yaml', JSON.stringify({ can: washing, run: ['sh', '-c', script] }));
}

async function callAll(names: readonly string[]): Promise<CallEnd[]> {
  caller.stdin!.write(`${JSON.stringify(names)}\n`);
  return JSON.parse((await ends.next()).value);
}

/** Keeps the calls slow until `action` has ended. Returns the answers of each skill. */
async function duringBacklog(action: () => Promise<unknown>, names = skills) {
  machine.write('../gate', '');
  const ending = callAll(names.flatMap((skill) => range(80, () => skill)));
  await action();
  rmSync(gate);

  const all = await ending;
  expect(all.filter(({ error }) => error !== undefined)).toEqual([]);
  return names.map((skill) =>
    all
      .filter((end) => end.skill === skill)
      .map(({ answer }) => answer!.split(' ').map(Number) as [number, number, number, number])
      .map(([version, pid, readyAt, startedAt]) => ({ version, pid, readyAt, startedAt })),
  );
}

beforeAll(async () => {
  machine.env.PATH = [dirname((await openSharedVenv()).python), machine.env.PATH].join(delimiter);
  await machine.run('up', '--name', 'host', ...(await ownPortFlags()));
  await machine.run('deploy', 'allow');
  writeProject();
  machine.write('shop/VERSION', '1');
  await machine.run('deploy', 'shop');

  const program = join(import.meta.dirname, 'deploy-caller.ts');
  caller = machine.spawnProgram([process.execPath, program], { stdio: ['pipe', 'pipe', 'inherit'] });
  ends = createInterface({ input: caller.stdout! })[Symbol.asyncIterator]();
  await callAll([...skills, washing]);
});

afterAll(async () => {
  caller?.kill('SIGKILL');
  await machine.killAll();
  rmSync(folder, { recursive: true, force: true, maxRetries: 3 });
});

test('an upgrade fails none of the waiting calls, and the new version runs most of them', async () => {
  machine.write('shop/VERSION', '2');
  const upgrade = () => machine.run('deploy', 'shop', '--trial', '2s');
  for (const answers of await duringBacklog(upgrade, [...skills, washing])) {
    expect(answers.filter(({ version }) => version === 2).length).toBeGreaterThan(40);
  }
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

describe('a version that always fails', () => {
  beforeAll(() => machine.run('deploy', 'shop', '--replicas', '1'));

  test.each([
    { language: 'TypeScript', skill: 'bake', version: 3 },
    { language: 'Python', skill: 'brew', version: 4 },
  ])(
    'in $language passes a trial without calls, and is rolled back after its first calls',
    async ({ skill, version }) => {
      writeProject({ broken: skill });
      expect(await machine.run('deploy', 'shop', '--trial', '2s')).toContain(
        `Version ${version} of shop runs`,
      );
      expect((await survey(machine)).deployments).toMatchObject([{ version, isOnProbation: true }]);

      for (let at = 0; at < 3; at++) {
        expect(await callAll([skill])).toMatchObject([{ error: expect.any(String) }]);
      }
      const rolledBack = new RegExp(`ready, version 2[\\s\\S]*Version ${version} was rejected`);
      await machine.untilOutput(rolledBack, 'deploy', 'status');
      expect(await callAll([skill])).toMatchObject([{ answer: expect.stringMatching(/^2 /) }]);
    },
  );
});
