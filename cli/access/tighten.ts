/** `ampmesh access tighten`: makes machines that have already joined personal or serve-only. */

import { findByNameOrDid } from '../../node/operator/find-named.ts';
import type { MeshChanged, MeshMember, MeshMembers } from '../../node/operator/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import { countOf } from '../../protocol/formatting/count-of.ts';
import { confirm } from '../confirm.ts';
import { callAsOperator, type OperatorFlags, printUnheard, showMachine } from '../operator-calls.ts';
import { json, note, print } from '../screen.ts';
import { findLostWorkers } from './lost-workers.ts';
import {
  chooseServers,
  describeOpenInvitations,
  makeServers,
  readServerLabels,
  serverEffects,
} from './serve-only.ts';
import { applySecrets, describeSecrets, planSecrets } from './tighten-secrets.ts';

interface TightenFlags extends OperatorFlags {
  readonly person?: string;
  readonly serveOnly?: boolean;
  readonly label?: readonly string[];
  readonly undo?: boolean;
  readonly secrets?: boolean;
  readonly yes?: boolean;
}

const keepersWanted = 3;

const effects = [
  'A personal machine may use what is shared with its person, and share its own parts. It no longer:',
  '  stores jobs, queues or state. It deletes its rows once the keepers have replaced it, but files and free database pages stay on its disk',
  '  reads, deletes or approves other people’s work with --operator',
  '  deploys, or gets deployments. Run "ampmesh deploy revoke" there to stop the replicas that it has',
  '  gets other people’s calls for a name that somebody else has deployed or restricted',
];

export async function tighten(machine: string | undefined, flags: TightenFlags): Promise<void> {
  const secrets = machine === undefined ? await planSecrets() : undefined;
  const { nodes, invitedOnly, hasKeepers } = flags.secrets
    ? { nodes: [], invitedOnly: false, hasKeepers: false }
    : await callAsOperator<MeshMembers>(flags, 'GET /members');
  const machines = chooseMachines(nodes, machine, flags);
  const after = nodes.map((one) =>
    machines.some(({ did }) => did === one.did)
      ? { ...one, isPersonal: !flags.undo && !flags.serveOnly, isServeOnly: flags.serveOnly === true }
      : one,
  );
  const warnings = flags.secrets ? [] : [...describeWeakSpots(after)];
  if (flags.serveOnly) {
    const dids = machines.map(({ did }) => did);
    // A first request would elect keepers, perhaps these very machines.
    if (hasKeepers) warnings.push(...(await findLostWorkers(flags, dids)));
    warnings.push(...(await describeOpenInvitations(flags, machines)));
  }
  if (flags.json !== true) printPreview(machines, after, flags, invitedOnly);
  if (flags.json !== true) for (const warning of warnings) print(warning);
  if (flags.json !== true && secrets !== undefined) print(...describeSecrets(secrets));

  const mayAsk = flags.json !== true && process.stdin.isTTY;
  const hasChanges = machines.length > 0 || secrets !== undefined;
  const isApplied = hasChanges && (flags.yes === true || (mayAsk && (await confirm('Apply this?')))) === true;
  const unheard = new Map<string, MeshChanged['unheard'][number]>();
  if (isApplied && flags.serveOnly)
    for (const one of (await makeServers(flags, machines)).unheard) unheard.set(one.did, one);
  for (const { did: node, person } of isApplied && !flags.serveOnly ? machines : []) {
    const wanted = { change: 'assign', node, person: flags.undo ? undefined : person };
    const changed = await callAsOperator<MeshChanged>(flags, 'POST /members', wanted);
    for (const one of changed.unheard) unheard.set(one.did, one);
  }

  if (isApplied && secrets !== undefined) await applySecrets(secrets);

  if (flags.json === true)
    print(json({ machines, secrets, warnings, isApplied, unheard: [...unheard.values()] }));
  else if (isApplied) printUnheard([...unheard.values()]);
  else note(`Nothing was changed.${hasChanges ? ' To apply this, add --yes.' : ''}`);
}

function chooseMachines(
  nodes: readonly MeshMember[],
  machine: string | undefined,
  flags: TightenFlags,
): readonly MeshMember[] {
  const labels = readServerLabels(flags);
  if (machine === undefined) {
    if ((flags.person ?? flags.undo ?? flags.serveOnly) !== undefined)
      throw new AmpError('AMP-1502', 'Name the machine.');
    return nodes.filter(
      ({ state, person, isPersonal }) => state === 'member' && person !== undefined && !isPersonal,
    );
  }

  if (flags.serveOnly) return chooseServers(nodes, machine, labels);

  const did = findByNameOrDid(nodes, machine, 'AMP-1220');
  if (!did.ok) throw new AmpError('AMP-1502', did.refusal.message);
  const found = nodes.find((one) => one.did === did.value);
  if (found?.state !== 'member')
    throw new AmpError('AMP-1502', `${machine} is an operator node, or no member of the mesh.`);

  const { person = found.person } = flags;
  if (person === undefined && flags.undo !== true)
    throw new AmpError(
      'AMP-1502',
      `Whose machine is ${machine}? Add --person NAME, or --serve-only for a server.`,
    );
  return [{ ...found, person }];
}

function printPreview(
  machines: readonly MeshMember[],
  after: readonly MeshMember[],
  { undo, serveOnly }: TightenFlags,
  isInviteOnly: boolean,
): void {
  function describeRole({ person, allowedLabels = [] }: MeshMember): string {
    if (undo) return 'trusted: it may store, read, delete and approve everybody’s work';
    if (!serveOnly) return `the personal machine of ${person}`;
    return `serve-only, with ${allowedLabels.length === 0 ? 'no labels' : `the labels ${allowedLabels.join(', ')}`}`;
  }

  for (const one of machines) print(`${showMachine(one)} becomes ${describeRole(one)}.`);
  if (undo === true) return;
  if (machines.length > 0) {
    print(...(serveOnly ? serverEffects : effects));
    if (!isInviteOnly) print('The mesh becomes invite-only.');
    print('An "operate" token starts agent files only on the node that issued it.');
  }

  const staying = after.filter((one) => one.state === 'member' && isTrusted(one));
  if (staying.length > 0)
    print(
      `These machines stay trusted: ${staying.map(showMachine).join(', ')}. To convert one, run: ampmesh access tighten MACHINE ${serveOnly ? '--serve-only' : '--person NAME'}`,
    );
}

const isTrusted = ({ isPersonal, isServeOnly }: MeshMember) => !isPersonal && !isServeOnly;

/** What keeps the limits of personal and serve-only machines from holding, and what they cost. */
export function describeWeakSpots(
  nodes: readonly MeshMember[],
  hasServers = nodes.some(({ isServeOnly }) => isServeOnly),
): readonly string[] {
  const members = nodes.filter(({ state }) => state === 'member' || state === 'operator');
  const older = members
    .filter((one) => (hasServers ? one.trustsServers : one.trustsEveryMachine))
    .map(showMachine);
  const silent = members.filter(({ answers }) => !answers).map(showMachine);
  const trustedCount = members.filter(isTrusted).length;
  const lines: string[] = [];

  if (older.length > 0)
    lines.push(`Warning: these nodes do not enforce the limits until you upgrade them: ${older.join(', ')}.`);
  if (silent.length > 0)
    lines.push(`These nodes do not answer, and get the limits when they are back: ${silent.join(', ')}.`);
  if (trustedCount < keepersWanted)
    lines.push(
      `Only ${countOf(trustedCount, 'trusted machine')} can store jobs and queues. To survive the loss of one, you need ${keepersWanted}.`,
    );
  return lines;
}
