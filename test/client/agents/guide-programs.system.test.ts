/** Runs the Python programs of the guides in virtual time, and programs of both languages as a reader does. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { basename, delimiter, join } from 'node:path';
import { createInterface } from 'node:readline';
import { PassThrough } from 'node:stream';
import { expect, onTestFinished, test } from 'vitest';
import { makeFolder } from '../../apps/sources/local-share.ts';
import { ollama } from '../../cli/guides.ts';
import { startModelServer } from '../../harness/model-server.ts';
import type { ToolPrompt } from '../../harness/plausible-model.ts';
import { ownPortFlags, ServiceMachine } from '../../harness/service-machine.ts';
import { openSharedVenv } from '../../python/venv.ts';
import { isLong } from '../../tiers.ts';
import { type GuideExample, listGuidePrograms, maskVarying, readGuideExample } from './guide-programs.ts';
import { runPytest } from './play-programs.ts';

const timeout = 300_000;

test('each Python program prints what its guide shows', { timeout }, async () => {
  expect(await runPytest(listGuidePrograms('py'))).toEqual({});
});

/** A reader's machine with these files in its current folder, which is named as in docs/deploy.md. */
async function openMachine(files: GuideExample['files']): Promise<ServiceMachine> {
  const machine = new ServiceMachine(join(makeFolder(), 'words'));
  const home = makeFolder();
  Object.assign(machine.env, process.env, { HOME: home, AMPMESH_HOME: home, AMPMESH_PORT: '0' });
  for (const [name, content] of Object.entries(files)) machine.write(name, content);

  if (Object.keys(files).some((name) => name.endsWith('.py'))) {
    const { folder } = await openSharedVenv();
    machine.env.VIRTUAL_ENV = folder;
    machine.env.PATH = [join(folder, 'bin'), machine.env.PATH].join(delimiter);
  }
  return machine;
}

/** Runs a command until it has printed lines with these endings, in order. It runs on until the test ends. */
async function runUntil(machine: ServiceMachine, words: readonly string[], endings: readonly string[]) {
  const child = machine.spawn(words, { stdio: ['ignore', 'pipe', 'pipe'] });
  const output = new PassThrough();
  for (const stream of [child.stdout!, child.stderr!]) stream.pipe(output, { end: false });
  child.once('close', () => output.end());

  const exited = once(child, 'exit');
  onTestFinished(async () => {
    child.kill('SIGINT');
    await exited;
  });

  const missing = endings.filter((line) => line !== '…');
  const printed: string[] = [];
  for await (const line of createInterface({ input: output, signal: AbortSignal.timeout(240_000) })) {
    printed.push(line);
    if (maskVarying(line).endsWith(missing[0]!)) missing.shift();
    if (missing.length === 0) break;
  }
  expect(missing, printed.join('\n')).toEqual([]);
  output.resume();
}

async function expectShownOutput(machine: ServiceMachine, commands: GuideExample['commands']) {
  for (const { words, shown } of commands) {
    const type = async () => maskVarying(await machine.run(...words));

    // `flow show` does not wait for a detached run, and a test types faster than a reader.
    if (words[1] === 'show') await expect.poll(type, { interval: 1_000 }).toBe(maskVarying(shown));
    else expect(await type(), words.join(' ')).toBe(maskVarying(shown));
  }
}

// `test/client/scope/guide.system.test.ts` runs those of `examples/teams/`, and `tickets` needs an LLM.
const withoutLlm = [...listGuidePrograms('ts'), ...listGuidePrograms('py')].filter(({ file }) =>
  /^examples\/guides\/(?!tickets)/.test(file),
);

test.for(isLong ? withoutLlm : withoutLlm.filter(({ file }) => file.endsWith('release.py')))(
  'agent dev $file prints what its guide shows',
  { timeout },
  async ({ path, shown }) => {
    const machine = await openMachine({ [basename(path)]: readFileSync(path, 'utf8') });
    await runUntil(machine, ['agent', 'dev', basename(path)], shown);
  },
);

test.for([
  ['choose', 'three-ways.ts', 'The queue returns THREE'],
  ['choose', 'three_ways.py', 'The queue returns THREE'],
  ['workflows', 'orders.ts', 'Running clerk.'],
  ['workflows', 'orders.py', 'Running clerk.'],
] as const)(
  'the commands of docs/%s.md print what it shows, with %s',
  { timeout },
  async ([page, program, ready]) => {
    const { files, start, commands } = readGuideExample(`docs/${page}.md`, `examples/guides/${program}`);
    const machine = await openMachine(files);

    await runUntil(machine, start, [ready]);
    await expectShownOutput(machine, commands);
  },
);

test.for(['counter.ts', 'counter.py'])(
  'the commands of docs/deploy.md print what it shows, with %s',
  { timeout },
  async (program) => {
    const { files, start, commands } = readGuideExample('docs/deploy.md', `examples/guides/${program}`);
    const machine = await openMachine(files);
    onTestFinished(async () => {
      await machine.run('down');
    });

    await machine.run(...start, ...(await ownPortFlags()));
    await expectShownOutput(machine, commands);
  },
);

test('the commands of docs/agents.md print what it shows, with a scripted model', { timeout }, async () => {
  const { files, start, commands } = readGuideExample('docs/agents.md');
  const server = await startModelServer({ scripts: { qwen3: writeRequirements } });
  onTestFinished(() => server.stop());
  const machine = await openMachine({
    'writer.yaml': files['writer.yaml']!.replace(`${ollama}/v1`, server.url),
  });

  await runUntil(machine, start, ['writer-0 joined as ID']);
  await expectShownOutput(machine, commands);
});

/** Answers only if both the agent's instructions and the request have reached the model. */
function writeRequirements({ system, text }: ToolPrompt) {
  if (text.includes('{"plan"')) return { text: '{"plan": {"action": "answer"}}' };
  if (!system.includes('Number each requirement') || !text.includes('shop for tea')) {
    return { text: 'What shall I write?' };
  }

  const requirements = [
    '1. Customers can search for teas by name.',
    '2. Each tea shows its price per 100 g.',
    '3. Customers can pay without an account.',
  ];
  return { text: requirements.join('\n') };
}
