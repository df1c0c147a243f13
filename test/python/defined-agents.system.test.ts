/** Defined agents in Python: with TypeScript agents, under `ampmesh agent dev`, and with the pytest fixture. */
import { readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { z } from 'zod';
import {
  callTool,
  createAgentKey,
  defineAgent,
  defineSkill,
  readAgentKey,
  requestTask,
  startAgents,
} from '../../client.ts';
import { writeGuideFiles } from '../client/agents/guide.ts';
import { ampmesh, useIntegrationMesh } from '../harness/integration-mesh.ts';
import { until } from '../harness/nodes.ts';
import { isGate, isLong } from '../tiers.ts';
import { copySource, openSharedVenv } from './venv.ts';

const { mesh, launch, atEnd } = useIntegrationMesh();
let python: string;

beforeAll(async () => {
  const [venv] = await Promise.all([openSharedVenv(), mesh.start()]);
  copySource(mesh.folder);
  python = venv.python;
}, 300_000);

const source = `
from ampmesh import Agent, AmpError, Skill
from pydantic import BaseModel

class Pair(BaseModel):
    a: int
    b: int

class Total(BaseModel):
    total: int
    note: str | None = None

add = Skill("add", "Adds two numbers", input=Pair, output=Total)
multiply = Skill("multiply", "Multiplies two numbers", input=Pair, output=Total)
agent = Agent("adder")
agent.on_ballot(lambda ballot: "no")

@agent.skill(add)
def add_up(pair: Pair) -> Total:
    return Total(total=pair.a + pair.b)

@agent.skill(Skill("relay", "Asks the colleague"))
async def relay(text: str) -> str:
    product = await agent.call(multiply, Pair(a=6, b=7))
    try:
        await agent.call("multiply", {"a": 6, "bb": 7}, to="multiplier")
    except AmpError as error:
        return f"{product.total} {error}"

agent.run()
`;

test('TypeScript and Python agents call each other with types, and an edit is reloaded', async () => {
  const contract = {
    input: z.object({ a: z.int(), b: z.int() }),
    output: z.object({ total: z.int(), note: z.string().optional() }),
  };
  const add = defineSkill({ name: 'add', description: 'Computes a sum', ...contract });
  const multiply = defineSkill({ name: 'multiply', description: 'Multiplies two numbers', ...contract });
  const { agentUrl: url, agentToken: token } = mesh.nodes[0]!;
  const agents = await startAgents(
    [
      defineAgent({ name: 'caller' }),
      defineAgent({ name: 'multiplier', skills: [multiply.handle(({ a, b }) => ({ total: a * b }))] }),
    ],
    { connect: async () => ({ nodes: [{ url, token }], key: await createAgentKey() }) },
  );
  atEnd(() => Promise.all(agents.map((agent) => agent.stop())));
  const self = agents[0]!;
  const write = (text: string) => writeFileSync(join(mesh.folder, 'adder.py'), text);
  write(source);
  const { child, said, ended } = launch([...ampmesh, 'agent', 'dev', 'adder.py'], {
    VIRTUAL_ENV: dirname(dirname(python)),
  });
  await until(() => /Running adder|Waiting/.test(said.stderr));
  const sum = async () => (await self.call(add, { a: 6, b: 7 })).total;
  expect(await sum()).toBe(13);
  expect(await self.call('asks the colleague', '')).toMatch(/^42 .*bb: unknown field/);
  const [{ did }] = await self.find('Adds two numbers');
  await expect(requestTask(self.agent, did, { a: '6', b: 7 }, { skill: 'add' })).rejects.toThrow(
    /input of add is invalid: a: /,
  );
  expect((await callTool(self.agent, 'adder/add', { a: 1, b: 2 })).structuredContent).toEqual({ total: 3 });
  const parts = { sum: add.with({ a: 2, b: 3 }), product: multiply.with({ a: 2, b: 3 }) };
  expect((await self.formCoalition({ goal: 'Compute', parts })).results).toEqual({
    sum: { total: 5 },
    product: { total: 6 },
  });
  expect((await self.decide({ question: 'Ship?', options: ['yes', 'no'], voters: ['adder'] })).outcome).toBe(
    'no',
  );

  write(source.replace('-> Total:', '-> Total'));
  await until(() => said.stderr.includes('SyntaxError'));
  expect(await sum()).toBe(13);
  write(source.replace('pair.a + pair.b', 'pair.a - pair.b'));
  await until(() => said.stderr.includes('Reloaded adder.'));
  expect(await sum()).toBe(-1);
  child.kill('SIGTERM');
  expect((await ended).code, said.stderr).toBe(0);
});

test('TypeScript and Python replicas share the state of a key', async () => {
  const keeper = `
from ampmesh import Agent, Skill, State, Task

agent = Agent("keeper")

@agent.skill(Skill("append", "Appends a text", state=State("list", {"texts": []})))
def append(text: str, task: Task) -> str:
    task.state["texts"].append(text)
    task.state["id"] = task.state.get("id", 2**60) + 1
    return " ".join([*task.state["texts"], str(task.state["id"])])
`;
  writeFileSync(join(mesh.folder, 'keeper.py'), keeper);
  const env = { VIRTUAL_ENV: dirname(dirname(python)), AMPMESH_HOME: join(mesh.folder, 'keeper-home') };
  const { child, ended } = launch([...ampmesh, 'agent', 'dev', 'keeper.py'], env);
  const state = { name: 'list', initial: { texts: [] as string[], id: 0n } };
  const append = defineSkill({ name: 'append', description: 'Appends a text', state });
  const reverse = defineSkill({ name: 'reverse', description: 'Reverses the texts', state });
  const reverser = reverse.handle((_text, _self, work) => {
    work.state = { texts: work.state.texts.toReversed(), id: work.state.id + 1n };
    return '';
  });
  const { agentUrl: url, agentToken: token } = mesh.nodes[0]!;
  const connect = async () => ({ nodes: [{ url, token }], key: await createAgentKey() });
  const self = (await startAgents([defineAgent({ name: 'writer' })], { connect }))[0]!;
  atEnd(() => self.stop());
  for (const text of ['a', 'é😀']) await self.call(append, text, { key: 'k' });
  const stateKey = await readAgentKey(readFileSync(join(env.AMPMESH_HOME, 'agents/state.key'), 'utf8'));
  const [other] = await startAgents([defineAgent({ name: 'reverser', skills: [reverser] })], {
    connect,
    stateKey,
  });
  atEnd(() => other!.stop());
  await self.call(reverse, '', { key: 'k' });
  expect(await self.call(append, 'b', { key: 'k' })).toBe(`é😀 a b ${2n ** 60n + 4n}`);
  child.kill('SIGTERM');
  expect((await ended).code).toBe(0);
});

test('`agent dev` shows where a skill has raised, but not the message, which may quote its input', async () => {
  const saw = `from ampmesh import Agent, Skill

ann = Agent("ann")

@ann.skill(Skill("saw", "Saws a board"))
def saw(board: str) -> str:
    raise RuntimeError(board)
`;
  writeFileSync(join(mesh.folder, 'saw.py'), saw);
  const env = { VIRTUAL_ENV: dirname(dirname(python)) };
  const { child, said, ended } = launch([...ampmesh, 'agent', 'dev', 'saw.py'], env);
  await until(() => /Running ann|Waiting/.test(said.stderr));

  const call = await launch([...ampmesh, 'tools', 'call', 'saw', 'secret oak']).ended;
  expect(call.stderr).toContain('secret oak');
  await until(() => said.stderr.includes('raise RuntimeError'));
  expect(said.stderr).toMatch(/ann saw failed: RuntimeError\n.*saw.py", line 7/);
  expect(said.stderr).not.toContain('secret');
  child.kill('SIGTERM');
  await ended;
});

test('a new project, the guide’s programs and the package’s own tests pass with the fixture', {
  timeout: 800_000,
}, async () => {
  expect((await launch([...ampmesh, 'agent', 'new', 'my-agents', '--python']).ended).code).toBe(0);
  expect(writeGuideFiles('python', join(mesh.folder, 'my-agents'))).toHaveLength(4);
  const tests = [
    'my-agents',
    'source/tests/test_defined_agents.py',
    'source/tests/test_calls.py',
    'source/tests/test_state.py',
    'source/tests/test_runs.py',
    ...(isGate ? [] : ['source/tests/test_liveness.py']),
    // Python has no virtual time, so a long pause of a busy machine would fail it.
    ...(isLong ? ['source/tests/test_crowds.py'] : []),
  ];
  const command = `--ampmesh-command=${ampmesh.map((word) => JSON.stringify(word)).join(' ')}`;
  const { code, stdout } = await launch([python, '-m', 'pytest', '-q', '--tb=short', command, ...tests])
    .ended;
  expect(code, stdout).toBe(0);
});
