/** `ampmesh quotas`: lists the clients that exceeded a quota of the node. */
import type { Command } from 'commander';
import type { QuotaHit } from '../../node/quotas/index.ts';
import {
  callAsOperator,
  type OperatorFlags,
  showMinute,
  withOperatorFlags,
} from '../connect/operator-calls.ts';
import { json, note, print, table } from '../terminal/screen.ts';

export function addQuotasCommand(program: Command): void {
  withOperatorFlags(program.command('quotas'))
    .summary('list the clients that have exceeded a quota since the node started')
    .addHelpText(
      'before',
      'Examples:\n  ampmesh quotas      sorted by number of refusals; docs/reference/limits.md#quotas lists the quotas\n',
    )
    .action(list);
}

async function list(flags: OperatorFlags): Promise<void> {
  const hits = await callAsOperator<readonly QuotaHit[]>(flags, 'GET /quotas');
  if (flags.json === true) return print(json(hits));
  if (hits.length === 0) return print('No quota has been exceeded since the node started.');
  const rows = hits.map(({ quota, count, tokenName = '', name = '', address = '', lastAtMs }) => [
    quota,
    String(count),
    tokenName,
    name,
    address,
    showMinute(lastAtMs),
  ]);
  print(table(['quota', 'times', 'token', 'agent', 'address', 'last'], rows));
  note('"ampmesh token revoke NAME" blocks a token that "ampmesh token create" issued.');
}
