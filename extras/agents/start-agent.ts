/**
 * Starts agents from the command line, each on its own connection: the last line of every example agent's program.
 *
 * Where the nodes are comes from `--node URL --token-file FILE` (may be given several times, in pairs), or from
 * `AMPMESH_NODES`, a JSON list of `{ "url", "token" }` or `{ "url", "tokenFile" }`; `-` reads the list from stdin, for
 * agents that are started before their nodes are up.
 */

import { readFileSync } from 'node:fs';
import { text as readText } from 'node:stream/consumers';
import { parseArgs } from 'node:util';
import {
  type Agent,
  connectAgent,
  createAgentKey,
  type NodeAddress,
  onBallot,
  readAgentKey,
  runExpert,
} from '../../client.ts';
import { createBuiltinEmbedder, createSimilarity } from '../../discovery/embed/index.ts';
import { openWordVectors } from '../../node/adapters/embedders/open-words.ts';
import { AmpError } from '../../protocol/errors.ts';
import { printableJson } from '../../protocol/formatting/printable.ts';
import { expertOf } from './expert-of.ts';
import { createLook } from './peek-file.ts';
import type { Similarity, WorkModule } from './work/work.ts';

export interface StartInit {
  readonly nodes: readonly NodeAddress[];
  /** Display name. @default the module's */
  readonly name?: string;
  /** A key exported from {@link createAgentKey}. @default a new key */
  readonly key?: string;
  /** A multiplier for the simulated work time; 0 means no delay. @default 1 */
  readonly pace?: number;
  /** Overrides the module's simulated work time, in ms. */
  readonly workMs?: number;
  readonly inputTimeoutMs?: number;
  readonly similarity?: Similarity;
  readonly onNote?: (agent: string, note: string) => void;
}

export interface StartedAgent {
  readonly agent: Agent;
  stop(): void;
}

/** Connects an agent that runs one or several modules. */
export async function startAgent(
  module: WorkModule | readonly WorkModule[],
  init: StartInit,
): Promise<StartedAgent> {
  const modules: readonly WorkModule[] = 'judge' in module ? [module] : module;
  const agent = await connectAgent({
    nodes: init.nodes,
    name: init.name ?? modules.map((workModule) => workModule.name).join('-'),
    key: init.key === undefined ? await createAgentKey() : await readAgentKey(init.key),
    capabilities: modules.map((workModule, at) => ({
      text: workModule.capability,
      tags: [...workModule.tags],
      ...(at === 0 ? {} : { capability: workModule.name }),
    })),
    // Receive every broadcast; the modules decide whether to offer.
    threshold: 0,
  });
  const similarity = init.similarity ?? createDomainSimilarity();
  const look = createLook(agent);
  const experts = modules.map((workModule) =>
    expertOf(workModule, {
      similarity,
      look,
      ...(init.pace === undefined ? {} : { pace: init.pace }),
      ...(init.workMs === undefined ? {} : { workMs: init.workMs }),
      ...(init.inputTimeoutMs === undefined ? {} : { inputTimeoutMs: init.inputTimeoutMs }),
    }),
  );
  // Their parts depend only on the request and its files.
  const stop = runExpert(
    agent,
    experts.map((expert) => ({ ...expert, isPure: true })),
    { onNote: (note) => init.onNote?.(agent.name, note) },
  );
  const stopVoting = onBallot(agent, ({ question, options }) =>
    modules.map((workModule) => workModule.votes?.(question, options)).find((choice) => choice !== undefined),
  );
  return {
    agent,
    stop() {
      stopVoting();
      stop();
      agent.close();
    },
  };
}

/**
 * Uses the higher of two similarities. The word table knows more words, but the lexicon is less distracted by
 * surrounding text.
 */
export function createDomainSimilarity(): Similarity {
  const lexicon = createBuiltinEmbedder();
  const byLexicon = createSimilarity(lexicon);
  const byTable = createSimilarity(openWordVectors(lexicon));
  return (left, right) => Math.max(byLexicon(left, right), byTable(left, right));
}

/**
 * The main function of an example agent. Starts it, prints one line of JSON, and exits on a signal or when no node is
 * left.
 */
export async function runAgents(...modules: readonly WorkModule[]): Promise<void> {
  const { values } = parseArgs({
    allowPositionals: true,
    options: {
      node: { type: 'string', multiple: true },
      'token-file': { type: 'string', multiple: true },
      name: { type: 'string' },
      pace: { type: 'string' },
      'work-ms': { type: 'string' },
      quiet: { type: 'boolean' },
    },
  });
  const nodes = await readNodes(values.node ?? [], values['token-file'] ?? []);
  const pace = Number(values.pace ?? process.env.AMPMESH_PACE ?? 1);
  const slow = values['work-ms'] ?? process.env.AMPMESH_WORK_MS;
  const similarity = createDomainSimilarity();
  const onNote = (agent: string, note: string): void => {
    if (values.quiet !== true) console.error(printableJson({ agent, note }));
  };
  const started = await Promise.all(
    modules.map((module, at) =>
      startAgent(module, {
        // Rotate the list, so that the agents are spread across the nodes.
        nodes: nodes.map((_, step) => nodes[(at + step) % nodes.length]!),
        similarity,
        pace,
        onNote,
        ...(slow === undefined ? {} : { workMs: Number(slow) }),
        ...(values.name === undefined || modules.length > 1 ? {} : { name: values.name }),
      }),
    ),
  );
  for (const { agent } of started) {
    console.log(printableJson({ agent: agent.name, did: agent.did, mesh: agent.mesh }));
    agent.on('lost', (error) => {
      console.error(printableJson({ agent: agent.name, note: `lost every node: ${error.message}` }));
      process.exitCode = 3;
    });
  }
  for (const signal of ['SIGTERM', 'SIGINT'] as const) {
    process.once(signal, () => {
      for (const { stop } of started) stop();
    });
  }
}

/**
 * Connects an agent without work modules, as described by the command line, and prints its identity as one line of
 * JSON.
 */
export async function connectFromCommandLine(
  name: string,
  capability: { readonly text: string; readonly tags: readonly string[] },
): Promise<{ readonly agent: Agent; readonly note: (note: string) => void }> {
  const { values } = parseArgs({
    options: {
      node: { type: 'string', multiple: true },
      'token-file': { type: 'string', multiple: true },
      name: { type: 'string' },
      quiet: { type: 'boolean' },
    },
  });
  const agent = await connectAgent({
    nodes: await readNodes(values.node ?? [], values['token-file'] ?? []),
    name: values.name ?? name,
    key: await createAgentKey(),
    capabilities: [{ text: capability.text, tags: [...capability.tags] }],
  });
  console.log(printableJson({ agent: agent.name, did: agent.did, mesh: agent.mesh }));
  for (const signal of ['SIGTERM', 'SIGINT'] as const) process.once(signal, () => agent.close());
  return {
    agent,
    note(note) {
      if (values.quiet !== true) console.error(printableJson({ agent: agent.name, note }));
    },
  };
}

/** @throws AmpError AMP-1502 when no node is named, or one without its token. */
async function readNodes(urls: readonly string[], files: readonly string[]): Promise<readonly NodeAddress[]> {
  const said = process.env.AMPMESH_NODES;
  const told = said === '-' ? await readText(process.stdin) : said;
  const listed =
    urls.length > 0 || told === undefined
      ? urls.map((url, index) => ({ url, tokenFile: files[index] ?? files[0] }))
      : (JSON.parse(told) as { url: string; token?: string; tokenFile?: string }[]);
  if (listed.length === 0) {
    throw new AmpError('AMP-1502', 'No node is named: give --node URL --token-file FILE, or AMPMESH_NODES.');
  }
  return listed.map((access) => {
    if ('token' in access && typeof access.token === 'string') {
      return { url: access.url, token: access.token };
    }
    if (access.tokenFile === undefined) {
      throw new AmpError('AMP-1502', `The token of ${access.url} is missing: give --token-file.`);
    }
    return { url: access.url, token: readFileSync(access.tokenFile, 'utf8').trim() };
  });
}
