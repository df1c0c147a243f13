/** Which versions a real host rolls back during their probation, in each language. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { survey } from '../../apps/deploy/scene.ts';
import { ownPortFlags, ServiceMachine } from '../../harness/service-machine.ts';
import { openSharedVenv } from '../../python/venv.ts';

type Language = 'ts' | 'py';

/** A handler's first statement in each language. `count` numbers its calls, and `isOutage` reads the outage file. */
interface Version extends Readonly<Record<Language, string>> {
  readonly stateVersion?: 1 | 2;
  /** It takes an object instead of a text. */
  readonly needsObject?: boolean;
}

const folder = mkdtempSync(join(tmpdir(), 'ampmesh-probation-'));
const machine = new ServiceMachine(join(folder, 'host'));
const outageFile = join(folder, 'outage');
const sound: Version = { ts: '', py: 'pass' };
let caller: ReturnType<typeof machine.spawnProgram>;
let answers: AsyncIterator<string>;

const writers = {
  ts: (name: string, answer: string, { ts, stateVersion, needsObject }: Version) => `
import { existsSync } from 'node:fs';
import { defineAgent, defineSkill } from 'ampmesh';
const bank = defineSkill({ name: 'bank', description: 'Reads a balance' });
const state = ${stateVersion ? `{ name: '${name}', initial: { n: 0 }, ${stateVersion > 1 ? 'version: 2, migrate: (old) => old' : ''} }` : undefined};
const anObject = { '~standard': { vendor: 'own', version: 1, validate: () => ({ issues: [{ message: 'no object' }] }) } };
const skill = defineSkill({ name: '${name}', description: 'Does ${name}', llm: 'allow', state, input: ${needsObject ? 'anObject' : undefined} });
let count = 0;
export const agent = defineAgent({ name: '${name}', skills: [skill.handle(async (_, self, work) => {
  const isOutage = existsSync(${JSON.stringify(outageFile)});
  count += 1;
  ${ts};
  if (state) work.state.n += 1;
  return '${answer}';
})] });`,
  py: (name: string, answer: string, { py, stateVersion, needsObject }: Version) => `
import asyncio, itertools, os
from ampmesh import Agent, Skill, State
from pydantic import BaseModel
class Order(BaseModel):
    id: int
bank = Skill("bank", "Reads a balance")
state = ${stateVersion ? `State("${name}", {"n": 0}, ${stateVersion > 1 ? 'version=2, migrate=lambda old, _: old' : ''})` : 'None'}
agent, counter = Agent("${name}"), itertools.count(1)
@agent.skill(Skill("${name}", "Does ${name}", llm="allow", ${stateVersion ? 'state=state, ' : ''}input=${needsObject ? 'Order' : 'str'}))
async def work(_, task):
    is_outage, count = os.path.exists(${JSON.stringify(outageFile)}), next(counter)
    ${py}
    if state:
        task.state["n"] += 1
    return "${answer}"
`,
};

async function call(skill: string, options?: object): Promise<string> {
  caller.stdin!.write(`${JSON.stringify({ skill, options })}\n`);
  return (await answers.next()).value;
}

async function callInTurn(count: number, skill: string, options?: object): Promise<string[]> {
  const ends = [];
  while (ends.length < count) ends.push(await call(skill, options));
  return ends;
}

async function duringOutage<Value>(action: () => Promise<Value>): Promise<Value> {
  writeFileSync(outageFile, '');
  return action().finally(() => rmSync(outageFile));
}

const readStatus = async (name: string) =>
  (await survey(machine)).deployments.find((deployment) => deployment.name === name)!;

/** Deploys both versions, and resolves when only the second one runs. It is on probation then. */
async function upgrade(
  name: string,
  language: Language,
  first: Version,
  second: Version,
  useFirst?: () => Promise<unknown>,
): Promise<void> {
  for (const [at, version] of [first, second].entries()) {
    machine.write(`${name}/agent.${language}`, writers[language](name, `v${at + 1}`, version));
    await machine.run('deploy', name, '--trial', '1s');
    if (at === 0) await useFirst?.();
  }
  await expect
    .poll(() => readStatus(name))
    .toMatchObject({ isOnProbation: true, replicas: [{ version: 2 }] });
}

beforeAll(async () => {
  machine.env.PATH = [dirname((await openSharedVenv()).python), machine.env.PATH].join(delimiter);
  await machine.run('up', '--name', 'host', ...(await ownPortFlags()));
  await machine.run('deploy', 'allow');

  const program = join(import.meta.dirname, 'probation-caller.ts');
  caller = machine.spawnProgram([process.execPath, program, outageFile], {
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  answers = createInterface({ input: caller.stdout! })[Symbol.asyncIterator]();
});

afterAll(async () => {
  caller?.kill('SIGKILL');
  await machine.killAll();
  rmSync(folder, { recursive: true, force: true, maxRetries: 3 });
});

describe.each(['ts', 'py'] as const)('in %s', (language) => {
  test.each([
    ['always fails', { ts: "throw new Error('a bug')", py: 'raise ValueError("a bug")' }, undefined],
    ['hangs', { ts: 'await new Promise(() => {})', py: 'await asyncio.Future()' }, { timeoutMs: 1_000 }],
    [
      'stalls after one success',
      { ts: 'if (count > 1) await new Promise(() => {})', py: 'if count > 1: await asyncio.Future()' },
      { timeoutMs: 3_000 },
    ],
    [
      'fails half of its calls',
      { ts: "if (count % 2 === 0) throw new Error('a bug')", py: 'assert count % 2' },
      undefined,
    ],
  ] as const)('a version that %s goes back', async (title, broken, options) => {
    const name = `${title.split(' ')[0]}-${language}`;
    await upgrade(name, language, sound, broken);

    await expect.poll(() => call(name, options)).toBe('v1');
    expect((await readStatus(name)).rejected).toMatchObject([{ version: 2 }]);
    await machine.run('deploy', 'remove', name);
  });

  /** Ends the probation with 30 calls, after which no failure can come back. */
  async function expectToStay(name: string, options?: object): Promise<void> {
    expect(new Set(await callInTurn(30, name, options))).toEqual(new Set(['v2']));
    await expect
      .poll(() => readStatus(name))
      .toMatchObject({ version: 2, isOnProbation: false, rejected: [] });
    await machine.run('deploy', 'remove', name);
  }

  test('a version stays if the budgets of its callers run out', async () => {
    const name = `budget-${language}`;
    const thinking = {
      ts: 'for (const _ of [1, 2]) await self.think(({ spend }) => spend({ tokens: 1 }))',
      py: 'for _ in range(2): await agent.think(lambda bill: bill.spend(tokens=1))',
    };
    await upgrade(name, language, thinking, thinking);

    expect(await callInTurn(8, name, { budget: { calls: 1 } })).toEqual(Array(8).fill('failed'));
    await expectToStay(name);
  });

  test('a version stays if, after its first success, an agent that it calls has an outage or its callers hurry', async () => {
    const name = `nested-${language}`;
    const calling = {
      ts: "await self.sleep(isOutage ? 1000 : 0); await self.call(bank, '')",
      py: 'await asyncio.sleep(is_outage); await agent.call(bank, "")',
    };
    await upgrade(name, language, calling, calling);

    expect(await call(name)).toBe('v2');
    const ends = await duringOutage(async () => [
      ...(await callInTurn(6, name)),
      ...(await callInTurn(6, name, { timeoutMs: 400 })),
    ]);
    expect(ends).toEqual(Array(12).fill('failed'));
    await expectToStay(name);
  });

  test('a version stays if, after a quick success, its callers wait less than the old version has needed', async () => {
    const name = `slow-${language}`;
    const slow = { ts: 'await self.sleep(isOutage ? 4000 : 0)', py: 'await asyncio.sleep(4 * is_outage)' };
    await upgrade(name, language, slow, slow, () => duringOutage(() => call(name)));

    expect(await call(name)).toBe('v2');
    expect(await duringOutage(() => callInTurn(6, name, { timeoutMs: 3_000 }))).toEqual(
      Array(6).fill('failed'),
    );
    await expectToStay(name);
  });

  test('a version stays if it has migrated a state, whatever fails afterwards', async () => {
    const name = `state-${language}`;
    const paying = { ts: "if (isOutage) throw new Error('the bank is down')", py: 'assert not is_outage' };
    const key = { key: 'ida' };
    await upgrade(name, language, { ...paying, stateVersion: 1 }, { ...paying, stateVersion: 2 });

    expect(await call(name, key)).toBe('v2');
    expect(await duringOutage(() => callInTurn(8, name, key))).toEqual(Array(8).fill('failed'));
    await expectToStay(name, key);
  });

  test('a version that refuses all inputs stays, and is shown as degraded', async () => {
    const name = `input-${language}`;
    await upgrade(name, language, sound, { ...sound, needsObject: true });

    expect(await callInTurn(3, name)).toEqual(Array(3).fill('failed'));
    const problem = expect.stringContaining('refused 3 inputs');
    await expect.poll(() => readStatus(name)).toMatchObject({ version: 2, state: 'degraded', problem });
    await machine.run('deploy', 'remove', name);
  });
});
