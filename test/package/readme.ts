/** Types the README's commands into a shell, on two hosts of a closed network that have only the installed package. */

import { once } from 'node:events';
import { mkdirSync, readFileSync, symlinkSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { ServiceMachine } from '../harness/service-machine.ts';
import { type Lan, setAddress, TestNetwork } from '../node/cluster/hosts/network.ts';
import { isGate } from '../tiers.ts';

/** @param installed the folder of the package */
export async function expectReadmeWorks(installed: string): Promise<void> {
  const readme = readFileSync(join(installed, 'README.md'), 'utf8');
  const blocks = [...readme.matchAll(/^```(\w+)\n(.*?)^```$/gms)].filter(
    ([, kind]) => kind !== 'mermaid' && kind !== 'text',
  );
  const lines = blocks
    .flatMap(([, kind, text]) => (kind === 'sh' ? text!.trim().split('\n') : []))
    .map((line) => line.replace(/\s+#\s.*/, '').replace('npm ci && ', ''));
  const untested = new Set(lines);
  function take(start: string): string {
    const line = untested.values().find((candidate) => candidate.startsWith(start));
    expect(line, start).toBeDefined();
    untested.delete(line!);
    return line!;
  }

  const network = new TestNetwork();
  onTestFinished(() => network.stop());
  const lan = await network.addPublicLan();
  const first = await addMachine(network, lan, 10, installed);
  const other = await addMachine(network, lan, 11, installed);
  network.checkClosed();

  const demo = { cwd: installed, staysUp: true };
  // `.ci/run` runs it.
  take('npm test');
  // `slurm-batch.long.test.ts` runs them.
  take('ampmesh cluster up');
  take('ampmesh call discuss');
  await type(
    first,
    take('npm start'),
    /kills the leader.*has taken over.*: repaired.*answers 200.*└ notes.*└ logs.*└ inventory.*└ network.*#code=.*Ctrl-C ends it/s,
    demo,
  );
  const swarm = 'npm start -- swarm';
  const company = 'npm start -- company';
  if (!isGate) {
    await type(first, swarm, /#code=.*was killed.*Ctrl-C ends it/s, demo);
    await type(first, company, /Garrick Hulme.*#code=.*Ctrl-C ends it/s, demo);
  }

  // Node.js runs no TypeScript inside `node_modules`, so the example is copied.
  first.write(
    'examples/agents/survey.ts',
    readFileSync(join(installed, 'examples/agents/survey.ts'), 'utf8'),
  );
  const survey = take('cli/ampmesh.js agent dev').replace('cli/ampmesh.js', 'ampmesh');
  await type(first, survey, /water: yes/, { staysUp: true });

  const create = take('ampmesh agent new');
  await type(first, create, /my-agents/);
  await type(other, create.replace('--typescript', '--python'), /my-agents/);
  // These hosts reach no registry, so the libraries come from this clone.
  const modules = join(first.home, 'my-agents/node_modules');
  mkdirSync(join(modules, 'ampmesh'), { recursive: true });
  for (const name of ['zod', 'yjs', '@types']) {
    symlinkSync(join(import.meta.dirname, '../../node_modules', name), join(modules, name));
  }
  await type(
    first,
    'cd my-agents && tar -xzf vendor/*.tgz -C node_modules/ampmesh --strip-components=1',
    /^/,
  );
  await type(first, 'cd my-agents && npm test', /pass 1/);
  await type(first, 'cd my-agents && ampmesh agent dev', /counter.*"words":3/, { staysUp: true });

  await type(first, `${take('ampmesh up')} --set 'routerModels=*'`, /created the closed mesh/);
  const link = await type(first, take('ampmesh invite'), /ampmesh:join#[\w-]+/);
  await type(other, take('ampmesh up').replace('ampmesh:join#…', link), /has joined/);
  other.write('Documents/pump.md', 'Pump prices: the Zephyr pump costs 40 euros.\n');
  await type(other, 'ampmesh add ~/Documents --open', /Documents/);
  await first.untilOutput(/40 euros/, 'search', 'Zephyr pump');
  await type(first, 'ampmesh ask "pump prices"', /40 euros/);
  await type(first, 'ampmesh query', /lines of pump/);
  await type(
    first,
    `ampmesh query --whole "SELECT file, count(*) FROM lines WHERE text ILIKE '%pump%' GROUP BY file"`,
    /pump\.md\W+1/,
  );

  await type(first, 'echo y | ampmesh mcp install claude', /Claude Code/);

  const samples = blocks.filter(([, kind]) => kind !== 'sh');
  expect(samples.map(([, kind]) => kind)).toEqual(['ts']);
  expect(samples[0]![2]).toBe(readFileSync(join(installed, 'examples/agents/survey.ts'), 'utf8'));
  const agent = readFileSync(join(installed, 'examples/reviewer/agent.ts'), 'utf8');
  first.write('examples/reviewer/agent.ts', agent);
  await type(first, take('ampmesh deploy allow'), /may now run code/);
  await type(first, take('ampmesh deploy'), /Version 1 of reviewer runs: 1 replica/);
  other.write('shop/total.js', 'export const total = (prices) => prices.reduce((a, b) => a - b);\n');
  const inShop = { cwd: join(other.home, 'shop') };
  const commit = 'git -c user.name=Reader -c user.email=reader@example.org commit -m Total';
  await type(other, `git init -q && git add . && ${commit}`, /total\.js/, inShop);
  const review = take('git show');
  await type(other, `! ${review}`, /The mesh shares no LLM/, inShop);

  await startOllama(first);
  await type(first, take('ampmesh add ollama'), /echo/);
  await type(other, review, /echo read: .*a - b/s, inShop);
  other.write('changes.csv', 'diff\na - b\nb - a\n');
  await type(other, `${take('ampmesh call')} && cat reviews.csv`, /echo read: a - b.*echo read: b - a/s);
  await type(other, take('ampmesh run show'), /2 done.*reviewer/s);
  await type(other, 'ampmesh run retry night', /2 done/);
  first.write(
    'chat.mjs',
    `import OpenAI from '${import.meta.resolve('openai')}';
    const [openai, messages] = [new OpenAI(), [{ role: 'user', content: 'Hello' }]];
    const reply = await openai.chat.completions.create({ model: 'ampmesh:auto', messages });
    console.log(reply.choices[0].message.content);`,
  );
  const access = 'OPENAI_BASE_URL=http://127.0.0.1:7700/v1 OPENAI_API_KEY=$(cat ~/.ampmesh/node/agent-token)';
  await type(first, `${access} node chat.mjs`, /echo read: Hello/);

  await type(first, take('ampmesh sim new'), /my-swarm\.yaml/);
  const sweep = take('ampmesh sim sweep');
  if (!isGate) await type(first, sweep, /^(?=.*deliveredShare 1 ).*report\.html/s);
  expect([...untested]).toEqual([]);
}

/** Serves one model, which repeats the last message, at Ollama's address on this host's own loopback. */
async function startOllama(machine: ServiceMachine): Promise<void> {
  const program = `http.createServer(async (request, response) => {
    const body = await require('stream/consumers').text(request);
    const reply = {
      '/v1/models': () => ({ data: [{ id: 'echo' }] }),
      '/v1/chat/completions': () => {
        const message = { role: 'assistant', content: 'echo read: ' + JSON.parse(body).messages.at(-1).content };
        return { id: 'a', model: 'echo', choices: [{ index: 0, message, finish_reason: 'stop' }] };
      },
    }[request.url]?.();
    response.writeHead(reply ? 200 : 404, { 'content-type': 'application/json' }).end(JSON.stringify(reply));
  }).listen(11434, '127.0.0.1', () => console.log('ready'))`;
  const server = machine.spawnProgram([process.execPath, '-e', program]);
  onTestFinished(() => void server.kill());
  await once(server.stdout!, 'data');
}

async function addMachine(network: TestNetwork, lan: Lan, number: number, installed: string) {
  const host = await network.addHost(lan, `host-${number}`);
  setAddress(host, lan, number);
  const machine = new ServiceMachine(join(network.folder, host.name), host);
  machine.command = join(installed, 'cli/ampmesh.js');
  const bin = join(machine.home, 'bin');
  mkdirSync(bin);
  symlinkSync(machine.command, join(bin, 'ampmesh'));
  machine.env.PATH = [bin, dirname(process.execPath), process.env.PATH].join(delimiter);
  machine.env.npm_config_update_notifier = 'false';
  onTestFinished(async () => void (await machine.try('down')));
  return machine;
}

/** Returns the match in the command's output. A command that stays up gets Ctrl-C after it has printed the match. */
async function type(
  machine: ServiceMachine,
  line: string,
  expected: RegExp,
  { cwd = machine.home, staysUp = false } = {},
): Promise<string> {
  // Ctrl-C signals a whole process group.
  const child = machine.spawnProgram(['sh', '-c', line], { cwd, detached: true });
  const interrupt = () => void (child.exitCode ?? child.signalCode ?? process.kill(-child.pid!, 'SIGINT'));
  onTestFinished(interrupt);
  const closed = once(child, 'close');
  const matched = Promise.withResolvers<void>();
  let output = '';
  for (const stream of [child.stdout!, child.stderr!]) {
    stream.on('data', (chunk) => {
      output += chunk;
      if (staysUp && expected.test(output)) matched.resolve();
    });
  }
  await Promise.race([closed, matched.promise]);
  expect(child.exitCode, `${line}\n${output}`).toBe(staysUp ? null : 0);
  interrupt();
  await closed;
  expect(output, line).toMatch(expected);
  return expected.exec(output)![0];
}
