/** What a mesh has shared while it had no people becomes readable for the first one. */
import { AmpError } from '../../protocol/errors.ts';
import { hasPeople } from '../../server/service/open-shares.ts';
import { findNodes } from '../connect/find-nodes.ts';
import type { OperatorFlags } from '../connect/operator-calls.ts';
import { mayAsk } from '../service/review-share.ts';
import { confirm } from '../terminal/confirm.ts';
import { listOpenShares } from './show.ts';

/** @throws AmpError AMP-1502 unless the mesh has people already, has no open share, or the user agrees */
export async function admitFirstPerson(
  person: string,
  flags: OperatorFlags & { readonly yes?: boolean },
): Promise<void> {
  const quiet = { ...flags, json: true };
  if (flags.yes === true || (await hasPeople(findNodes(quiet, 'operator')[0]!))) return;

  const { names, gaps } = await listOpenShares(quiet);
  if (names.length === 0) return;

  const what = [
    `${person} is the first person in this mesh, and could read these open shares: ${names.join(', ')}.`,
    ...gaps,
  ].join(' ');
  const restrict = 'To restrict one, run on its machine: ampmesh access set NAME --with NAMES';
  if (mayAsk(flags) && (await confirm(`${what}\n${restrict}\nLeave them open?`))) return;
  throw new AmpError(
    'AMP-1502',
    `Nothing was changed. ${what}`,
    {},
    undefined,
    `To leave them open, add --yes. ${restrict}`,
  );
}
