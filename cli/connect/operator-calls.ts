/** Flags and HTTP calls shared by the operator commands `token`, `mesh`, `space` and `quotas`. */
import type { Command } from 'commander';
import { callRoute } from '../../node/local/node-client.ts';
import type { NamedMachine, UnconfirmedNode } from '../../node/operator/index.ts';
import { addNodeFlags } from '../flags/node-flags.ts';
import { print } from '../terminal/screen.ts';
import type { NodeChoice } from './find-nodes.ts';
import { findNodes } from './find-nodes.ts';

export type OperatorFlags = NodeChoice;

export function withOperatorFlags(command: Command): Command {
  return addNodeFlags(
    command,
    'access token. If the node runs on this machine, the default is the operator\'s key: the file "token" in the node\'s data folder',
  );
}

/** @param route as `POST /tokens` */
export function callAsOperator<Answer>(flags: OperatorFlags, route: string, body?: object): Promise<Answer> {
  return callRoute(findNodes(flags, 'operator')[0]!, route, body);
}

const reasons = {
  silent: 'is unreachable; it will get the change when it returns',
  refuses: 'refused the change: its `operators` setting does not list this node',
} as const;

export function printUnheard(unheard: readonly UnconfirmedNode[]): void {
  if (unheard.length === 0) return print('All affected nodes have confirmed the change.');
  print(
    'Not confirmed by:',
    ...unheard.map(
      ({ did, name, why }) => `  …${did.slice(-8)}${name === undefined ? '' : ` "${name}"`} ${reasons[why]}`,
    ),
  );
}

export const showMachine = ({ name = 'machine', did }: NamedMachine) => `${name} (…${did.slice(-8)})`;

export function describeUnerased(removed: readonly NamedMachine[]): string {
  return `A removed machine cannot be made to erase private answers: ${removed.map(showMachine).join(', ')}. It erases its ended private jobs if it learns of its removal, but nothing confirms that. To be sure, wipe its disk.`;
}

export function showMinute(atMs: number): string {
  return `${new Date(atMs).toISOString().slice(0, 16).replace('T', ' ')} UTC`;
}
