/** Flags shared by the job and queue commands, and a connection that uses the user's own key. */
import type { Command } from 'commander';
import { type Agent, connectAgent, createAgentKey } from '../../client/connection/index.ts';
import type { QueueInit } from '../../client/queue/index.ts';
import { followAddress } from '../../node/local/local-nodes.ts';
import { durationUnitsMs } from '../../protocol/formatting/duration.ts';
import { qualify } from '../../protocol/identity/environment.ts';
import { findNodes, type NodeChoice } from '../connect/find-nodes.ts';
import { openPersonKey } from '../connect/person-key.ts';
import { watchQueueRequests } from './queue-notices.ts';

export { readSpanMs, readWhole } from '../flags/number-flags.ts';

export interface PersonFlags extends NodeChoice {
  readonly json?: boolean;
  /** Use the operator's key. */
  readonly operator?: boolean;
}

export function addPersonCommand(parent: Command, usage: string, summary: string): Command {
  return parent
    .command(usage, { isDefault: usage === 'list' })
    .summary(summary)
    .option(
      '--node <name|url>',
      'names or URLs of the nodes to connect to, separated by commas (env: AMPMESH_NODE)',
    )
    .option('--token <token>', 'access token (env: AMPMESH_TOKEN)')
    .option('--token-file <file>', 'read the access token from this file (env: AMPMESH_TOKEN_FILE)')
    .option(
      '--operator',
      'use the operator\'s key (the file "token" in the node\'s data folder). With this key, you can see and change the work of all users',
    )
    .option('--json', 'print the output as JSON, with one item per line');
}

export async function asPerson(
  flags: PersonFlags,
  act: (agent: Agent, init: QueueInit) => Promise<void>,
  environment = '',
): Promise<void> {
  const nodes = findNodes(flags, flags.operator === true ? 'operator' : 'agent');
  const owner = await openPersonKey();
  const agent = await connectAgent({
    nodes: nodes.map(followAddress),
    name: qualify('agent', 'asker', environment),
    key: await createAgentKey(),
    transient: true,
    reachMs: 5_000,
  });
  const { onWarning } = watchQueueRequests(agent, flags);
  try {
    await act(agent, { owner, timeoutMs: 20_000, onWarning });
  } finally {
    agent.close();
  }
}

export function showSpan(ms: number): string {
  const [unit, size] = Object.entries(durationUnitsMs).find(([, unitMs]) => ms >= unitMs) ?? ['s', 1_000];
  return `${Number((ms / size).toFixed(1))}${unit}`;
}
