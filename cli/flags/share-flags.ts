/** The flags with which `ampmesh add`, `models share` and `tools share` share a model server or an MCP server. */

import { type Command, Option } from 'commander';
import type * as z from 'zod';
import type { ModelShareSettings } from '../../apps/llm/sharing/share-settings.ts';
import { AmpError } from '../../protocol/errors.ts';
import { hostedProviders, readHostedProvider } from '../service/hosted-providers.ts';

export type ShareFlags = Readonly<
  Partial<
    Record<
      | 'with'
      | 'key'
      | 'only'
      | 'concurrency'
      | 'budget'
      | 'personBudget'
      | 'per'
      | 'price'
      | 'window'
      | 'gpus'
      | 'approve'
      | 'reads'
      | 'timeout',
      string
    >
  >
> & { readonly env?: readonly string[] | undefined; readonly local?: boolean | undefined };

/** The usual addresses of servers that a user may name in a word. */
const knownServers = new Map([
  ['ollama', 'http://127.0.0.1:11434'],
  ['lmstudio', 'http://127.0.0.1:1234'],
  ['llama.cpp', 'http://127.0.0.1:8080'],
  ['vllm', 'http://127.0.0.1:8000'],
]);

export function addServerFlags(command: Command): Command {
  return command
    .option('--key <place>', 'where the server’s API key is: env:NAME or file:PATH. It stays on this machine')
    .option('--only <names>', 'share only these models or tools, separated by commas');
}

export function addModelFlags(command: Command): Command {
  return command
    .option(
      '--concurrency <count>',
      'calls that the model server gets at once (default: what it states, or the node’s setting)',
    )
    .option(
      '--budget <limits>',
      'limit for all callers of the models together, such as tokens=5000000 or cost=20, or none (default for a hosted server: cost=10, or tokens=2000000 without a price)',
    )
    .option('--person-budget <limits>', 'the same for each person')
    .addOption(
      new Option('--per <period>', 'when the budgets start again, in UTC (default: day)').choices([
        'day',
        'month',
      ]),
    )
    .option(
      '--price <in,out>',
      'price of a million input and output tokens, such as 3,15. Add cacheRead=, cacheWrite=, cacheWriteLong= or reasoning= for those tokens, as in 3,15,cacheRead=0.3',
    )
    .option(
      '--local',
      'the models run on your own machines, although their server has a key, a price or a public address',
    )
    .option('--window <tokens>', 'context window, for a server that does not state it');
}

export function addServeFlags(command: Command): Command {
  return command
    .option(
      '--serve <command>',
      'run and share an OpenAI-compatible model server, once for each GPU. The command has {port} where its port belongs',
    )
    .option('--gpus <count>', 'with --serve, the GPUs of each server (default: 1)');
}

export function addToolFlags(command: Command): Command {
  return command
    .option(
      '--approve <rule>',
      'which tools need a person’s approval: writes, all, none, or names of tools that need it besides those that write (default: writes)',
    )
    .option(
      '--reads <names>',
      'the tools that change nothing (default: those that the server marks read-only)',
    )
    .option('--timeout <time>', 'how long a tool may run without reporting progress (default: 60s)');
}

export function isModelServer(target: string): boolean {
  return knownServers.has(target) || hostedProviders.has(target) || /^https?:\/\//.test(target);
}

const listOf = (text: string | undefined) => text?.split(',').map((item) => item.trim());
const numberOf = (text: string | undefined) => (text === undefined ? undefined : Number(text));

/** Returns the settings, and a default name for the share. @throws AmpError AMP-1502 */
export async function readModelShare(target: string, flags: ShareFlags) {
  const { modelShareSchema } = await import('../../apps/llm/sharing/share-settings.ts');
  const ollama =
    target === 'ollama' && process.env.OLLAMA_HOST ? readOllamaHost(process.env.OLLAMA_HOST) : undefined;
  const provider = readHostedProvider(target);
  const given = (provider?.url ?? ollama ?? knownServers.get(target) ?? target).replace(/\/+$/, '');
  const url = URL.parse(given)?.pathname === '/' ? `${given}/v1` : given;
  const settings = check(modelShareSchema, {
    url,
    ...(await readModelOptions(flags)),
    ...(provider && { provider: provider.api }),
    ...(provider && flags.key === undefined && { key: provider.key }),
  });
  const { hostname, port } = new URL(url);
  const host = /^(localhost|[\d.]+|\[.*\])$/.test(hostname) ? `models-${port || 80}` : hostname.slice(0, 56);
  return {
    name: knownServers.has(target) || provider ? target : host,
    settings: settings as ModelShareSettings,
  };
}

/** Returns the settings of the servers that this command starts. @throws AmpError AMP-1502 */
export async function readServedShare(command: string, flags: ShareFlags) {
  const { serveSchema } = await import('../../apps/llm/sharing/share-settings.ts');
  return check(serveSchema, {
    serve: command,
    gpus: numberOf(flags.gpus),
    ...(await readModelOptions(flags)),
  });
}

async function readModelOptions(flags: ShareFlags) {
  const { parseBudget } = await import('../ask/budget.ts');
  return {
    ...(await readCommon(flags)),
    concurrency: numberOf(flags.concurrency),
    budget: flags.budget === 'none' ? 'none' : flags.budget && parseBudget(flags.budget),
    personBudget: flags.personBudget && parseBudget(flags.personBudget, '--person-budget'),
    per: flags.per,
    price: readPrice(flags.price),
    window: numberOf(flags.window),
    hosted: flags.local ? false : undefined,
  };
}

/** Reads `3,15,cacheRead=0.3`. Numbers without a name are taken in the order of the schema, which checks the result. */
function readPrice(text: string | undefined): object | undefined {
  const order = ['in', 'out', 'cacheRead', 'cacheWrite', 'cacheWriteLong', 'reasoning'];
  const entries = listOf(text)?.map((part, at) => {
    const isNamed = part.includes('=');
    const name = isNamed ? part.split('=')[0] : (order[at] ?? part);
    const value = isNamed ? part.split('=')[1] : part;
    return [name, value === '' ? Number.NaN : Number(value)];
  });
  const price = entries && Object.fromEntries(entries);
  const isValid = price === undefined || (price.in >= 0 && price.out >= 0);
  if (!isValid) {
    throw new AmpError(
      'AMP-1502',
      `--price takes two numbers, for a million input and a million output tokens, such as 3,15. It got "${text}".`,
    );
  }
  return price;
}

/** Ollama's variable may omit the scheme and the port, and often names all interfaces. */
function readOllamaHost(value: string): string | undefined {
  const url = URL.parse(value.includes('://') ? value : `http://${value.replace(/^:/, '127.0.0.1:')}`);
  if (url === null) return undefined;
  if (url.port === '' && !value.includes('://')) url.port = '11434';
  return url.href.replace('//0.0.0.0', '//127.0.0.1');
}

/** Returns the settings, and a default name: `tickets` for `npx @acme/tickets-mcp`. @throws AmpError AMP-1502 */
export async function readToolShare(mcp: string, flags: ShareFlags) {
  const { toolShareSchema } = await import('../../apps/llm/sharing/share-settings.ts');
  const { approve, env = [] } = flags;
  const variables = env.map((assignment) => [
    assignment.split('=')[0],
    assignment.includes('=') ? assignment.slice(assignment.indexOf('=') + 1) : `env:${assignment}`,
  ]);
  const settings = check(toolShareSchema, {
    mcp,
    ...(await readCommon(flags)),
    env: env.length === 0 ? undefined : Object.fromEntries(variables),
    approve: ['writes', 'all', 'none'].includes(approve ?? '') ? approve : listOf(approve),
    reads: listOf(flags.reads),
    timeout: flags.timeout,
  });
  const program = mcp
    .split(/\s+/)
    .find((word) => !/^(-.*|(.*[/\\])?(npx|uvx|node|python3?|pipx|bunx|docker|run))$/.test(word));
  const last = URL.parse(mcp)?.hostname.split('.').at(-2) ?? program?.split(/[/\\]/).at(-1) ?? '';
  const name = last
    .replace(/@[^@]*$|\.\w+["']?$/, '')
    .replaceAll(/^(mcp-|server-)+|(-mcp|-server)+$|[^\w.-]/g, '');
  return { name: /^[a-z]/i.test(name) ? name.slice(0, 56) : 'tools', settings };
}

async function readCommon(flags: ShareFlags) {
  const { readAudienceFlag } = await import('../../apps/documents/host/audience-file.ts');
  const { resolve } = await import('node:path');
  const key = flags.key?.replace(/(?<=^file:).+/, (path) => resolve(path));
  return { key, only: listOf(flags.only), with: readAudienceFlag('--with', flags.with) };
}

/** Returns the settings as they were given, without defaults. */
function check<Schema extends z.ZodType>(schema: Schema, given: object): z.input<Schema> {
  const settings = JSON.parse(JSON.stringify(given));
  const [issue] = schema.safeParse(settings).error?.issues ?? [];
  if (issue === undefined) return settings;
  const field = String(issue.path[0]).replace(/[A-Z]/, (letter) => `-${letter.toLowerCase()}`);
  throw new AmpError(
    'AMP-1502',
    `${field === 'url' ? 'The URL' : `--${field}`} is invalid: ${issue.message}.`,
  );
}
