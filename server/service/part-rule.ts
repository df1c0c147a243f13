/** Gives a part its rule. The node enforces the rule that is attached to the token with which the part connects. */
import { accessOf, type NodeAccess, readTokenFile } from '../../node/local/local-nodes.ts';
import type { LocalNode } from '../../protocol/machines/local-node.ts';
import { attachPartRule } from '../../protocol/privacy/index.ts';
import { describeEntry } from './part-kinds.ts';
import type { PartEntry } from './service-file.ts';

/** Folders, models and tools apply their audiences themselves, and a folder also its daily budget. */
export function withPartRule(node: NodeAccess, entry: PartEntry): NodeAccess {
  const rules: Readonly<Record<string, PartEntry>> = { agent: entry, mcp: { daily: entry.daily } };
  const token = attachPartRule(node.token, rules[describeEntry(entry).kind] ?? {});
  // Another node of this machine would be used with its own token, which has no rule.
  return token === node.token ? node : { ...node, token, foundAmong: undefined };
}

/** The launch of a command, with the rule of its entry. @throws Error if the command would not use that token */
export function withCommandRule<Launch extends { readonly env: NodeJS.ProcessEnv }>(
  launch: Launch,
  entry: PartEntry,
  node: LocalNode,
): Launch {
  const { env } = launch;
  const rule = attachPartRule('', entry);
  // The variable is named even without a value, so that adding a rule restarts the command.
  if (rule === '') return { ...launch, env: { AMPMESH_TOKEN: undefined, ...env } };

  const words = [entry.run].flat().map(String);
  const own = words.includes('--') ? words.slice(0, words.indexOf('--')) : words;
  if (own.some((word) => /^--token(-file)?(=|$)/.test(word))) {
    throw new Error(
      '"with" and "daily" cannot be combined with --token-file. Set AMPMESH_TOKEN_FILE instead.',
    );
  }

  const { token } = accessOf(node, 'agent', env.AMPMESH_TOKEN ?? readTokenFile(env.AMPMESH_TOKEN_FILE));
  return { ...launch, env: { ...env, AMPMESH_TOKEN: token + rule } };
}
