/** An LLM with a sandbox: all that the lead and the workers of a build need from the machine's owner. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Agent } from '../../../client/connection/index.ts';
import { makeId } from '../../../client/internal.ts';
import { isErrorNamed } from '../../../protocol/errors.ts';
import type { Spending } from '../../jobs/job/index.ts';
import {
  type AgentLoop,
  assembleAgentLoop,
  type Block,
  type CallContext,
  countTokens,
  type ModelAgentInit,
  readWindow,
} from '../../llm/agent/index.ts';
import type { WorkingCopy } from '../git/index.ts';
import { readWorkspaceFile, runShell, type Sandbox, type ShellInit } from '../sandbox/index.ts';

export interface WorkspaceSettings {
  readonly sandbox: Sandbox | undefined;
  /** For each command. */
  readonly timeoutMs: number;
}

/** A budget, and what was spent of it. */
export interface Account {
  readonly terms: { readonly budget: Spending };
  readonly spent: Spending;
  spend(used: Spending): void;
}

export type Builder = ReturnType<typeof createBuilder>;

/** Retries after a temporary failure of the LLM. Together they outlast the restart of a server. */
const retryDelaysMs = [1_000, 5_000, 20_000];
/** Files get this share of the context window. The rest is for instructions, tool calls and their results. */
const filesShare = 0.25;
/** The cap for files even in a large context window, because every later call sends them again. */
const filesTokensMax = 16_000;

const programs = 'npm python3 pytest go cargo java ruby php gcc g++ make sqlite3';

/** The agent's other tools and its memory are left out, because they would reach beyond the sandbox. */
export function createBuilder(
  agent: Agent,
  init: Omit<ModelAgentInit, 'tools' | 'memory'>,
  settings: WorkspaceSettings,
) {
  const { agentLoop, stop } = assembleAgentLoop(agent, init);
  return {
    ...settings,
    stop,
    async canCallTools(): Promise<boolean> {
      const able = init.models.map(({ tools, call }) => tools ?? call.canCallTools?.());
      return (await Promise.all(able)).some((isAble) => isAble !== false);
    },
    /** One conversation of the agent loop. A retry resumes it. */
    async converse(
      thought: Omit<Parameters<AgentLoop['write']>[0], 'step'>,
      {
        account,
        ...about
      }: Pick<CallContext, 'request' | 'signal'> & { readonly account?: Account | undefined },
    ): Promise<string> {
      const leftOf = (kind: keyof Spending) =>
        (account?.terms.budget[kind] ?? Infinity) - (account?.spent[kind] ?? 0);
      const context: CallContext = {
        ...about,
        id: makeId(),
        asker: agent.did,
        left: () => ({ tokens: leftOf('tokens'), cost: leftOf('cost'), calls: leftOf('calls') }),
        spend: (used) => account?.spend(used),
      };
      for (let count = 0; ; count += 1) {
        try {
          return await agentLoop.write({ ...thought, step: 'build' }, context);
        } catch (error) {
          const facts = isErrorNamed(error, 'model-failed') ? error.facts : { isFinal: true };
          const delayMs = retryDelaysMs[count];
          if (facts.isFinal === true || delayMs === undefined) throw error;
          await sleep(Math.max(delayMs, Number(facts.retryAfterMs ?? 0)), undefined, about);
        }
      }
    },
    /**
     * The names of a copy's files, and the whole content of as many as fit: first the files in `wanted`, and then
     * all other files if they fit together. `isBrief` gives only the wanted files. No file is cut, because the LLM
     * might write it back.
     */
    async describeFiles(copy: WorkingCopy, wanted: readonly string[], isBrief = false): Promise<Block[]> {
      const names = await listFiles(copy);
      if (names.length === 0) return ['The folder is empty.'];
      let left = Math.min(filesTokensMax, (await readWindow(init)) * filesShare);
      const first = new Set([
        ...wanted.filter((path) => names.includes(path)),
        ...wanted.flatMap((path) => names.filter((name) => name.startsWith(`${path}/`))),
      ]);
      const listing = listWithin([...new Set([...first, ...names.toSorted(byDepth)])], left / 4);
      left -= countTokens(listing);
      const quote = (name: string) => {
        const text = readIfText(copy.path, name);
        return text === undefined ? [] : [{ label: `file ${name}`, text, size: countTokens(text) + 20 }];
      };
      const shown = [];
      for (const file of first.values().flatMap(quote)) {
        if (file.size > left) continue;
        left -= file.size;
        shown.push(file);
      }
      if (isBrief) return shown;
      const others = [];
      for (const file of names
        .values()
        .filter((name) => !first.has(name))
        .flatMap(quote)) {
        left -= file.size;
        if (left < 0) break;
        others.push(file);
      }
      return [{ label: 'the files in the folder', text: listing }, ...shown, ...(left < 0 ? [] : others)];
    },
  };
}

/** The files that a commit would hold now. */
export async function listFiles(copy: WorkingCopy): Promise<string[]> {
  await copy.read(['read-tree', copy.base]);
  const listed = await copy.read(['ls-files', '-z', '--cached', '--others', '--exclude-standard']);
  return listed.split('\0').filter(Boolean).sort();
}

const byDepth = (a: string, b: string) => a.split('/').length - b.split('/').length;

function listWithin(names: readonly string[], tokensMax: number): string {
  let tokens = 0;
  const count = names.findIndex((name) => {
    tokens += countTokens(`${name}\n`);
    return tokens > tokensMax;
  });
  return (count < 0 ? names : [...names.slice(0, count), `(and ${names.length - count} more)`]).join('\n');
}

function readIfText(cwd: string, name: string): string | undefined {
  try {
    return readWorkspaceFile(cwd, name);
  } catch {
    // The list of names still shows a binary file, or a link that leaves the folder.
    return undefined;
  }
}

/** Tells an LLM what its commands can use. */
export async function describeWorkspace(
  { sandbox, timeoutMs }: WorkspaceSettings,
  setup: string | undefined,
  place: Pick<ShellInit, 'cwd' | 'signal'>,
): Promise<string> {
  const isOffline = sandbox !== undefined && sandbox.network !== 'all';
  const look = `for name in ${programs}; do command -v $name > /dev/null && echo $name; done; true`;
  const { failure, log } = await runShell(look, { ...place, sandbox, timeoutMs });
  const found = failure === undefined ? log.split('\n').filter(Boolean) : [];
  return [
    `Installed: ${[`Node.js ${process.versions.node.split('.')[0]}`, ...found].join(', ')}.`,
    `A command may take ${timeoutMs / 1_000} s.`,
    ...(setup === undefined ? [] : [`The setup command ${JSON.stringify(setup)} runs before the checks.`]),
    ...(isOffline ? ['Commands have no network except their own 127.0.0.1.'] : []),
    ...(isOffline && (setup === undefined || sandbox.network === 'none')
      ? ['No package can be downloaded.']
      : []),
  ].join(' ');
}
