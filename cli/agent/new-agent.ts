/** `ampmesh agent new`: asks three questions and writes an agent file for each name. */
import { existsSync, writeFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { stringify } from 'yaml';
import { agentNameForm } from '../../apps/llm/agent-file/agent-fields.ts';
import { readAgentFile, readModelKey } from '../../apps/llm/agent-file/read-agent-file.ts';
import { listServedModels } from '../../apps/llm/providers/open-model.ts';
import { AmpError } from '../../protocol/errors.ts';
import { command, note, print } from '../terminal/screen.ts';

export interface ModelFlags {
  readonly url?: string;
  readonly model?: string;
  readonly key?: string;
}

/** Asks the user a question. `instead` names the flag that would answer it without a prompt. */
type Ask = (question: string, instead: string, usual?: string) => Promise<string>;

const more = `budget: { calls: 1000 }             # a day; also takes tokens and cost
# instructions: Short sentences. Say when something is unclear.
# memory: true
# tools:
#   - mcp: npx -y @modelcontextprotocol/server-filesystem ./docs      # a folder that exists
#     only: [list_directory, read_text_file, write_file]              # each tool costs tokens in each call
`;

export function openPrompt(): { readonly ask: Ask; close(): void } {
  const input = createInterface({ input: process.stdin });
  const answers = input[Symbol.asyncIterator]();
  const ask: Ask = async (question, instead, usual) => {
    note(usual === undefined ? question : `${question} [${usual}]`);
    const { value = '', done } = await answers.next();
    const answer = value.trim() || usual;
    if (answer === undefined && done === true) {
      throw new AmpError('AMP-1502', `No input was given. Use ${instead}.`);
    }
    return answer ?? ask(question, instead);
  };
  return { ask, close: () => input.close() };
}

export async function writeNewAgents(
  given: readonly string[],
  flags: ModelFlags & { readonly can: readonly string[] },
): Promise<void> {
  const { ask, close } = openPrompt();
  try {
    const said =
      given.length > 0
        ? given
        : (
            await ask(
              'Name of the agent? For several, separate the names by commas: writer, critic',
              'its name',
            )
          ).split(',');
    const names = [...new Set(said.map((name) => name.trim().replace(/\.ya?ml$/i, '')))];
    names.forEach(checkName);
    if (flags.can.length > names.length) throw new AmpError('AMP-1502', 'Give one --can for each name.');
    const cans = [...flags.can];
    for (const name of names.slice(cans.length)) {
      cans.push(
        await ask(
          `What can ${name} do? Write one sentence. Requests are compared with this sentence.`,
          '--can',
        ),
      );
    }
    const model = { ...(await chooseModel(flags, ask)), key: flags.key };
    const files = names.map((name, at) => ({
      path: `${name}.yaml`,
      text: stringify({ name, can: cans[at], model }) + more,
    }));
    for (const { path, text } of files) readAgentFile(path, text);
    for (const { path, text } of files) writeFileSync(path, text, { flag: 'wx' });
    const paths = files.map(({ path }) => path);
    print(
      `Wrote ${paths.join(', ')}, with ${model.name} at ${model.url}. Next:`,
      command('ampmesh', 'agent', 'run', ...paths),
    );
  } finally {
    close();
  }
}

function checkName(name: string): void {
  if (!agentNameForm.test(name)) {
    throw new AmpError(
      'AMP-1502',
      `"${name}" is not a valid name: use at most 56 alphanumeric characters, ".", "_" and "-".`,
    );
  }
  if (existsSync(`${name}.yaml`)) {
    throw new AmpError('AMP-1502', `${name}.yaml already exists. Choose another name.`);
  }
}

export async function chooseModel(flags: ModelFlags, ask: Ask): Promise<{ url: string; name: string }> {
  const named = flags.url === undefined ? listNamedServers(process.env) : [flags.url];
  if (named.length === 0) {
    named.push(await ask('Where is the model server? Ollama is usually at http://127.0.0.1:11434', '--url'));
  }
  const urls = [...new Set(named.map(toBaseUrl))];
  // Send the API key only if exactly one server is named, never to each default address.
  const key = urls.length === 1 ? readModelKey(flags, '--key') : undefined;
  const lists = await Promise.all(urls.map((url) => listServedModels(url, key)));
  const localModels = urls.flatMap((url, at) =>
    (lists[at]?.names ?? []).filter((name) => !/embed/i.test(name)).map((name) => ({ url, name })),
  );
  const byName = (name: string) =>
    localModels.find((server) => server.name === name) ?? { url: localModels[0]?.url ?? urls[0]!, name };
  if (flags.model !== undefined) return byName(flags.model);
  if (localModels.length === 0) {
    throw new AmpError(
      'AMP-1502',
      `No models are listed at ${urls.join(', ')}. Start the server, or give --url, --key or --model.`,
    );
  }
  if (localModels.length === 1) return localModels[0]!;
  note(
    ...localModels.map(({ url, name }, at) => `  ${at + 1}  ${name}${urls.length > 1 ? `  at ${url}` : ''}`),
  );
  for (;;) {
    const answer = await ask('Which of these models?', '--model', '1');
    const chosen = localModels[Number(answer) - 1] ?? localModels.find((server) => server.name === answer);
    if (chosen !== undefined) return chosen;
  }
}

/** Lists the model servers that environment variables name. No other port is probed. */
function listNamedServers({
  AMPMESH_MODEL_URLS: own = '',
  OLLAMA_HOST: ollama = '',
  OPENAI_BASE_URL: openAi = '',
}: NodeJS.ProcessEnv): string[] {
  // Ollama's variable may be a bare host, and names where it listens.
  const ollamaUrl = ollama.replace(/^[\w.-]+$/, '$&:11434').replace(/\b0\.0\.0\.0\b/, '127.0.0.1');
  return (own === '' ? [ollamaUrl, openAi] : own.split(',')).filter((address) => address.trim() !== '');
}

function toBaseUrl(said: string): string {
  const url = URL.parse(said.includes('://') ? said : `http://${said.trim()}`);
  if (url === null) {
    throw new AmpError('AMP-1502', `"${said}" is not an address such as http://127.0.0.1:11434.`);
  }
  return `${url.origin}${url.pathname.replace(/(\/chat\/completions)?\/*$/, '') || '/v1'}`;
}
