/** The Python package as users get it: a wheel in a fresh virtual environment. Then ruff, mypy and pytest. */
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import { ampmesh, fromRoot, untilAble, useIntegrationMesh } from '../harness/integration-mesh.ts';
import { startChatTeam } from '../server/integrations/chat-team.ts';
import { isGate } from '../tiers.ts';
import { installWheel } from './venv.ts';

/** These start nodes of their own, and other test files run them. */
const withOwnMesh = [
  'auction',
  'belief_faults',
  'belief_waits',
  'beliefs',
  'bounds',
  'calls',
  'chains',
  'chat_spans',
  'check_outages',
  'checks',
  'claims',
  'crowds',
  'defaults',
  'defined_agents',
  'endurance',
  'first_parts',
  'queue_failures',
  'replica_budget',
  'field_names',
  'handler_ends',
  'checks_and_bids',
  'values_and_exports',
  'nested_requests',
  'liveness',
  'long_values',
  'model_client',
  'places',
  'private_texts',
  'recovery',
  'requesters',
  'requests',
  'runs',
  'same_result',
  'scripts',
  'shared_bids',
  'shared_work',
  'spans',
  'state',
  'thinking',
  'topic_gaps',
  'virtual',
];

const { mesh, launch, carryJobs, atEnd } = useIntegrationMesh();
let venv: Awaited<ReturnType<typeof installWheel>>;

beforeAll(async () => {
  [venv] = await Promise.all([installWheel(mesh.folder), mesh.start()]);
  carryJobs();
}, 300_000);

test("the guide's example runs", async () => {
  const [, example] = /```python\n(from ampmesh [\s\S]*?)```/.exec(
    readFileSync(fromRoot('docs/reference/python.md'), 'utf8'),
  )!;
  writeFileSync(join(mesh.folder, 'example.py'), example!);
  writeFileSync(join(mesh.folder, 'notes.txt'), 'one two three');
  const agent = launch([venv.python, 'example.py']);
  await untilAble(await mesh.attach(0, 'watcher'), 'counter');
  const asked = launch([...ampmesh, 'ask', 'count the words of this text', '--attach', 'notes.txt']);
  expect(await asked.ended).toMatchObject({ code: 0, stdout: expect.stringContaining('words: 3') });
  agent.child.kill('SIGTERM');
  expect((await agent.ended).code).toBe(0);
});

describe('with the development tools', () => {
  beforeAll(async () => {
    for (const name of ['model-pool', 'checked-pool']) {
      cpSync(fromRoot(`examples/${name}`), join(mesh.folder, name), { recursive: true });
    }
    const [, listed] = /^dev = (.*)$/m.exec(readFileSync(fromRoot('python/pyproject.toml'), 'utf8'))!;
    await Promise.all([venv.install(...JSON.parse(listed!)), startChatTeam({ mesh, atEnd })]);
  }, 300_000);

  // `example.py` is checked against the installed wheel, which proves that the wheel carries its types.
  test.concurrent.each([
    'ruff check source/ampmesh source/tests',
    'ruff format --check source/ampmesh source/tests',
    'ruff check --line-length 120 model-pool checked-pool',
    'mypy --strict --cache-dir example-cache example.py',
    'mypy --strict source/ampmesh',
    `pytest -q source/tests ${withOwnMesh.map((name) => `--ignore source/tests/test_${name}.py`).join(' ')}`,
  ])('%s', async (command) => {
    const env = { OPENAI_BASE_URL: `${mesh.nodes[0]!.httpUrl}/v1` };
    const { code, stdout, stderr } = await launch([venv.python, '-m', ...command.split(' ')], env).ended;
    expect(code, stdout + stderr).toBe(0);
  });

  // Only this environment has the packages `openai` and `anthropic`.
  test('pytest passes the tests of the model client', async () => {
    const command = `--ampmesh-command=${ampmesh.map((word) => JSON.stringify(word)).join(' ')}`;
    const chosen = isGate ? ['-k', 'each_kind_of_call or (replays and chat and True-0.15)'] : [];
    const files = ['model_client', 'same_result', 'chat_spans'].map((name) => `source/tests/test_${name}.py`);
    const words = ['-m', 'pytest', '-q', command, ...chosen, ...files];
    const { code, stdout } = await launch([venv.python, ...words]).ended;
    expect(code, stdout).toBe(0);
  });
});
