/** `ampmesh invite`. */

import type { CreatedInvitation, MeshMembers, ShownInvitation } from '../../node/operator/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import { countOf } from '../../protocol/formatting/count-of.ts';
import { isLoopbackAddress, writeJoinLink } from '../../server/join-link.ts';
import { admitFirstPerson } from '../access/first-person.ts';
import { askForKind } from '../access/machine-kind.ts';
import { readServerLabels, serverSight } from '../access/serve-only.ts';
import { describeWeakSpots } from '../access/tighten.ts';
import { readEnd } from '../commands/token.ts';
import { callAsOperator, type OperatorFlags, showMinute } from '../connect/operator-calls.ts';
import { findJoinFacts, printSecret } from '../connect/own-node.ts';
import { askLine } from '../terminal/confirm.ts';
import { json, note, print, table } from '../terminal/screen.ts';

interface InviteFlags extends OperatorFlags {
  readonly person?: string;
  readonly serveOnly?: boolean;
  readonly trusted?: boolean;
  readonly yes?: boolean;
  readonly label?: readonly string[];
  readonly until: string;
  readonly uses: string;
  readonly list?: boolean;
  readonly revoke?: string;
}

export async function invite(label: string | undefined, flags: InviteFlags): Promise<void> {
  if (flags.revoke !== undefined) await revoke(flags.revoke, flags);
  if (flags.list === true || flags.revoke !== undefined) return list(flags);
  if (!/^[1-9]\d{0,3}$/.test(flags.uses)) {
    throw new AmpError('AMP-1502', `--uses must be from 1 to 9999, not "${flags.uses}".`);
  }
  const isUndecided = (flags.person ?? flags.serveOnly ?? flags.trusted) === undefined;
  if (isUndecided) return invite(label, { ...flags, ...(await askForFlag(flags)) });

  const labels = readServerLabels(flags) ?? [];
  if (flags.person !== undefined) await admitFirstPerson(flags.person, flags);
  const wanted = {
    change: 'create',
    label: label ?? flags.person,
    person: flags.person,
    ...(flags.serveOnly && { serveOnly: { labels } }),
    usesMax: Number(flags.uses),
    expiresAt: readEnd(flags.until, Date.now()),
  };
  const facts = await findJoinFacts(flags);
  const { secret, hasClosedMesh, fallbacks, ...made } = await callAsOperator<CreatedInvitation>(
    flags,
    'POST /invitations',
    wanted,
  );
  const link = writeJoinLink({ ...facts, invitation: secret, ...(fallbacks?.length && { fallbacks }) });
  if (flags.json === true) return print(json({ ...made, link }));
  printSecret(link);
  note(
    `This link admits ${countOf(made.usesMax, 'machine')} until ${showMinute(made.expiresAt)}. Treat it like a password.`,
    'On the other machine, while this one is running: ampmesh up "LINK"',
  );
  if ((made.usesHere ?? made.usesMax) < made.usesMax) {
    note(`The operator nodes share these uses. While it reaches no other, this one admits ${made.usesHere}.`);
  } else if (made.usesMax > 1) {
    note(
      'No other operator node has this invitation. If it must outlast this machine, run "ampmesh mesh operators add MACHINE", and invite again.',
    );
  }
  note(...(await describeGrant(flags)));
  if (hasClosedMesh) {
    note('The mesh is now invite-only. Its members stay, and "ampmesh link" alone admits nobody.');
  }
  if (facts.bootstrap.every(isLoopbackAddress)) {
    note('Only this machine can reach this node. To change that, run: ampmesh up --address ADDRESS');
  }
}

async function askForFlag(flags: InviteFlags): Promise<Partial<InviteFlags>> {
  const kind = await askForKind(['person', 'serve-only', 'trusted'], flags);
  if (kind === 'person') return { person: await askLine('Whose machine is it? Give a name in lower case:') };
  return kind === 'trusted' ? { trusted: true } : { serveOnly: true };
}

async function revoke(id: string, flags: InviteFlags): Promise<void> {
  const { unheard = [] } = await callAsOperator<ShownInvitation>(flags, 'POST /invitations', {
    change: 'revoke',
    id,
  });
  for (const { did, name = did } of unheard) {
    note(
      `Warning: the operator node ${name} did not confirm. It honours the link until it reaches another one.`,
    );
  }
}

async function describeGrant({ person, ...flags }: InviteFlags): Promise<readonly string[]> {
  if (flags.trusted) {
    return ['The machine will be trusted: it may store, read, delete and approve everybody’s work.'];
  }

  const { nodes } = await callAsOperator<MeshMembers>(flags, 'GET /members');
  if (flags.serveOnly) {
    return [
      `The machine will only answer from its own sources. It may have ${flags.label?.length ? `the labels ${flags.label.join(', ')}` : 'no labels, unless you add --label'}.`,
      serverSight,
      ...describeWeakSpots(nodes),
    ];
  }

  return [
    `The machine will act for ${person}. It may use what is open or shared with ${person}, share its own parts, and see the mesh's questions. It will neither store nor administer other people’s work.`,
    ...describeWeakSpots(nodes),
  ];
}

async function list(flags: InviteFlags): Promise<void> {
  const all = await callAsOperator<readonly ShownInvitation[]>(flags, 'GET /invitations');
  if (flags.json === true) return print(json(all));
  const rows = all.map((invitation) => [
    invitation.id,
    describeInvitee(invitation),
    describeState(invitation),
    invitation.uses
      .map(({ name, node, at }) => `${name} (…${node.slice(-8)}) at ${showMinute(at)}`)
      .join(', '),
  ]);
  print(
    rows.length === 0
      ? 'This node has issued no invitation.'
      : table(['id', 'for', 'state', 'used by'], rows),
  );
}

function describeInvitee({ label = '', person, serveOnly }: ShownInvitation): string {
  if (serveOnly !== undefined) return `${label} (serve-only)`.trim();
  return person === undefined ? `${label} (trusted)`.trim() : `${person} (personal)`;
}

function describeState({ uses, usesMax, isRevoked, expiresAt }: ShownInvitation): string {
  if (uses.length >= usesMax) return 'used';
  if (isRevoked) return 'revoked';
  return expiresAt <= Date.now() ? 'expired' : `${usesMax - uses.length} left until ${showMinute(expiresAt)}`;
}
