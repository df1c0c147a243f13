/** `--with` and `--daily` for agents, commands and queues. */
import type { NodeAccess } from '../../node/local/local-nodes.ts';
import { AmpError } from '../../protocol/errors.ts';
import { attachPartRule, dailySchema } from '../../protocol/privacy/index.ts';

export interface RuleFlags {
  readonly with?: string | undefined;
  readonly daily?: string | undefined;
}

/** @throws AmpError AMP-1502 */
export function readDailyFlag(text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  const read = dailySchema.safeParse(Number(text));
  if (read.success) return read.data;
  throw new AmpError('AMP-1502', `--daily must be a whole number of requests from 1, not "${text}".`);
}

/** Returns the fields of the state file. Those that were not given are `undefined`. @throws AmpError AMP-1502 */
export function readRuleFlags(flags: RuleFlags) {
  const rule = {
    with: flags.with?.split(',').map((member) => member.trim()),
    daily: readDailyFlag(flags.daily),
  };
  checkRule(rule);
  return rule;
}

/** Attaching a rule validates it. The service would do that only when it starts the part. */
function checkRule(rule: Parameters<typeof attachPartRule>[1]): void {
  attachPartRule('', rule);
}

/** Attaches the rule to each node's token. @throws AmpError AMP-1502 */
export function applyRuleFlags(nodes: readonly NodeAccess[], flags: RuleFlags): readonly NodeAccess[] {
  const rule = attachPartRule('', readRuleFlags(flags));
  // Another node of this machine would be used with its own token, which has no rule.
  return rule === ''
    ? nodes
    : nodes.map((node) => ({ ...node, token: node.token + rule, foundAmong: undefined }));
}

export function describePartRule({
  with: audience,
  daily,
}: {
  readonly with?: unknown;
  readonly daily?: unknown;
}): readonly string[] {
  return [
    ...(audience === undefined ? [] : [`It is shared with ${[audience].flat().join(', ')}.`]),
    ...(daily === undefined ? [] : [`The daily budget of each person, in requests, is ${daily}.`]),
  ];
}
