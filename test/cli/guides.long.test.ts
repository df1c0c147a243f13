/**
 * Runs the commands of the guides as they are printed, each guide in a folder and on a node of its own. A scripted
 * server stands in for Ollama.
 */
import { exec, spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { findFreePorts } from '../../node/local/free-ports.ts';
import { bin } from '../harness/command.ts';
import { fromRoot } from '../harness/integration-mesh.ts';
import { type ModelServer, startModelServer } from '../harness/model-server.ts';
import type { ToolPrompt } from '../harness/plausible-model.ts';
import { type Guide, guides, ollama, readGuide } from './guides.ts';

/** Commands that keep running, each with the output after which the reader goes on in another terminal. */
const staysUp: readonly (readonly [command: RegExp, ready: RegExp])[] = [
  [/^timeout/, /(?!)/],
  [/^ampmesh add/, /(?!)/],
  [/logs -f/, /\S/],
  [/^sbatch/, /worker/],
  [/ampmesh node/, /"ready"/],
  [/^nats-server/, /Server is ready/],
  [/sim watch(?!.*--out)/, /http:\/\//],
  [/ampmesh share|run (legal|examples)/, /shares \d+ passages? from/],
  [/agent serve/, /started \w/],
  [/agent run/, /joined/],
  [/agent dev .*shop/, /Running .*shop/],
  [/many\.ts/, /"outliers","did"/],
  [/queue serve/, /shout/],
  [/flow run/, /waits for a person/],
];

function reply({ text }: ToolPrompt) {
  if (text.includes('{"plan"')) return { text: '{"plan": {"action": "answer"}}' };
  if (text.includes('</instructions>')) return { text: '<instructions>Answer briefly.</instructions>' };
  if (text.includes('Which colour')) return { text: 'The contract does not say.\nMISSING: the colour' };
  if (text.includes('Which team handles')) return { text: 'billing' };
  if (text.includes('What kind of ticket')) return { text: '{"choice": "bug"}' };
  if (text.includes('Vote yes or no')) return { text: 'yes' };
  if (text.includes('probability')) return { text: '{"probability": 0.9, "why": "It is plausible."}' };
  return { text: text.includes('ACCEPT') ? 'ACCEPT' : 'Scripted answer about vacation days [1].' };
}

let server: ModelServer;
beforeAll(async () => {
  server = await startModelServer({ scripts: { qwen3: reply } });
});
afterAll(() => server.stop());

const printFreePort =
  'const s = net.createServer().listen(0, "127.0.0.1", () => { console.log(String(s.address().port)); s.close(); })';

function openFolder({ files = {} }: Guide, page: string) {
  const folder = mkdtempSync(join(tmpdir(), 'ampmesh-guide-'));
  const origin = new URL(server.url).origin;
  const localise = (text: string) => text.replaceAll(ollama, origin);
  const printed = page.matchAll(
    /^```(?:yaml|sh|ts)\n((?:#!.*\n)?(?:#|\/\/) ([\w-]+\.(?:yaml|sh|ts))[\s\S]*?)^```$/gm,
  );
  const all = {
    // A test must neither register a service with the system nor listen beyond loopback.
    'bin/ampmesh': `#!/bin/sh
if [ "$1" = up ]; then
  shift; echo "$AMPMESH_HOME" >> "${folder}/services"
  case "$*" in *--foreground*) ;; *) set -- --detach "$@" ;; esac
  [ -e "$AMPMESH_HOME/service.yaml" ] || set -- --address "127.0.0.1:$(node -e '${printFreePort}')" --set port=0 "$@"
  set -- up "$@"
fi
exec "${process.execPath}" "${bin}" "$@"\n`,
    'bin/npx': '#!/bin/sh\nexec "$@"\n',
    ...Object.fromEntries([...printed].map(([, text, name]) => [name!, text!])),
    ...files,
  };
  for (const [name, content] of Object.entries(all)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), typeof content === 'string' ? localise(content) : content, {
      mode: 0o755,
    });
  }
  for (const name of ['examples', 'deploy']) cpSync(fromRoot(name), join(folder, name), { recursive: true });
  const env = {
    PATH: [join(folder, 'bin'), dirname(process.execPath), process.env.PATH].join(delimiter),
    HOME: folder,
    AMPMESH_HOME: join(folder, 'home'),
    NO_COLOR: '1',
    AMPMESH_MODEL_URLS: origin,
    AMPMESH_PORT: '0',
    AMPMESH_EMBEDDER: 'builtin',
    NODE_COMPILE_CACHE: process.env.NODE_COMPILE_CACHE,
    OLLAMA_HOST: origin,
    OPENAI_API_KEY: 'sk-for-the-mock',
    EMAIL: 'reader@example.org',
    GIT_AUTHOR_NAME: 'Reader',
    GIT_COMMITTER_NAME: 'Reader',
  };
  return { folder, env, localise };
}

test.for(Object.entries(guides))('docs/%s', { timeout: 600_000 }, async ([name, guide]) => {
  const page = readGuide(name);
  const { folder, env, localise } = openFolder(guide, page);
  const endings: (() => Promise<unknown>)[] = [];
  const [PORT, TLS_PORT] = (await findFreePorts(2)).map(String);
  let output = '';
  let id = '';
  let NODE_URL = '';
  onTestFinished(async () => {
    const stopAll =
      'touch services; sort -u services | while read -r one; do AMPMESH_HOME=$one ampmesh down; done';
    await promisify(exec)(stopAll, { cwd: folder, env }).catch(console.error);
    for (const end of endings.reverse()) await end();
    rmSync(folder, { recursive: true, force: true });
  }, 120_000);

  async function run(line: string): Promise<void> {
    const ready = staysUp.find(([command]) => command.test(line))?.[1];
    const child = spawn('sh', ['-c', line], {
      cwd: folder,
      env: { ...env, id, ID: id, PORT, TLS_PORT, NODE_URL },
      detached: true,
    });
    // A question that nobody answers must fail at once.
    if (ready === undefined) child.stdin.end();
    const closed = once(child, 'close');
    endings.push(async () => child.stdout.readable && process.kill(-child.pid!, 'SIGKILL') && closed);
    const isReady = Promise.withResolvers<[number]>();
    let own = '';
    for (const stream of [child.stdout, child.stderr]) {
      stream.setEncoding('utf8').on('data', (text: string) => {
        own = own + text;
        output = output + text;
        if (stream === child.stdout && /--detach|graph claim/.test(line)) id = text.trim();
        if (ready?.test(own)) isReady.resolve([0]);
      });
    }
    expect((await Promise.race([closed, isReady.promise]))[0], `${line}\n${own}`).toBe(0);
  }

  const lines = [...page.matchAll(/^ *```sh\n(?!#!)([\s\S]*?)^ *```$/gm)].flatMap(([, block]) =>
    typeBlock(block!, guide),
  );
  if (![...(guide.before ?? []), ...lines].some((line) => /ampmesh (node|up)/.test(line))) {
    await run('ampmesh node');
    NODE_URL = /ws(:\/\/[^/]+)/.exec(output)![0].replace('ws', 'http');
  }
  for (const line of guide.before ?? []) {
    await run(line.replace('many.ts', () => `many.ts ${nodeFlags(output)}`));
  }
  output = '';
  for (const line of lines) await run(localise(line));
  expect(output).toMatch(new RegExp(guide.shows.join('[\\s\\S]*'), 'm'));
});

/** The commands that a reader types for one block. A variable or a `cd` holds for the rest of the block. */
function typeBlock(block: string, { skipped, typed = {}, waits = {} }: Guide): string[] {
  let settings = '';
  return block
    .replaceAll('\\\n', '')
    .trim()
    .split(/\n */)
    .map((line) => line.replace(/\s+#\s.*$/, ''))
    .filter((line) => skipped?.test(line) !== true)
    .flatMap((printed) => {
      const line = Object.entries(typed)
        .reduce((text, [from, to]) => text.replace(from, () => to), printed)
        .replace(/^id=\$\((.*)\)$/, '$1')
        .replace(/ ID\b/, ' $ID');
      if (/^(export |cd |[A-Z]+=)/.test(printed)) {
        settings += `${line}; `;
        return [];
      }
      const [, awaited] = Object.entries(waits).find(([start]) => printed.startsWith(start)) ?? [];
      return [...(awaited ? [`until (${awaited}) > /dev/null 2>&1; do sleep 1; done`] : []), settings + line];
    });
}

/** The flags with which the built-in agents join the node whose log is given. */
function nodeFlags(log: string): string {
  const { agentUrl, agentTokenFile } = JSON.parse(/^.*"ready".*$/m.exec(log)![0]);
  return `--node ${agentUrl} --token-file ${agentTokenFile}`;
}
