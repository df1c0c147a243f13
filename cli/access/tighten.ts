/** `ampmesh access tighten`: narrows the grants that an upgrade has kept, or makes a machine personal or serve-only. */

import { existsSync } from 'node:fs';
import { findByNameOrDid } from '../../node/operator/find-named.ts';
import type { MeshChanged, MeshMember, MeshMembers } from '../../node/operator/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import { countOf } from '../../protocol/formatting/count-of.ts';
import { inheritedGrantsFile } from '../../server/service/inherited-grants.ts';
import { askService } from '../../server/service/service-client.ts';
import { callAsOperator, type OperatorFlags, printUnheard, showMachine } from '../connect/operator-calls.ts';
import { confirm } from '../terminal/confirm.ts';
import { json, note, print } from '../terminal/screen.ts';
import { listWideGrants } from './grants/index.ts';
import { findLostWorkers } from './lost-workers.ts';
import {
  chooseServers,
  describeOpenInvitations,
  makeServers,
  readServerLabels,
  serverEffects,
} from './serve-only.ts';

interface TightenFlags extends OperatorFlags {
  readonly person?: string;
  readonly serveOnly?: boolean;
  readonly label?: readonly string[];
  readonly undo?: boolean;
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

export function tighten(machine: string | undefined, flags: TightenFlags): Promise<void> {
  if (machine !== undefined) return changeMachines(machine, flags);
  const hasMachineFlags = (flags.person ?? flags.undo ?? flags.serveOnly ?? flags.label) !== undefined;
  if (hasMachineFlags) throw new AmpError('AMP-1502', 'Name the machine.');
  return narrowGrants(flags);
}

async function narrowGrants(flags: TightenFlags): Promise<void> {
  const service = await askService();
  if (service?.fileProblem !== undefined) throw new AmpError('AMP-1501', service.fileProblem);
  if (service !== undefined && !existsSync(inheritedGrantsFile())) {
    throw new AmpError(
      'AMP-1502',
      `The service still runs release ${service.release}. Run "ampmesh up" first.`,
    );
  }

  const grants = await listWideGrants(flags);
  if (flags.json !== true) {
    for (const { what, change, keep } of grants) {
      print(what, `  Then: ${change}`, `  To keep it, first: ${keep}`);
    }
  }

  const isApplied = grants.length > 0 && (await isConfirmed(flags));
  if (isApplied) {
    for (const grant of grants) await grant.narrow();
    await askService('reload');
  }

  if (flags.json === true) print(json({ grants, isApplied }));
  else if (grants.length === 0) print('No upgrade has left anything open on this machine.');
  else if (isApplied) print(`Narrowed ${countOf(grants.length, 'grant')}.`);
  else note('Nothing was changed. To apply this, add --yes.');
}

async function isConfirmed(flags: TightenFlags): Promise<boolean> {
  if (flags.yes === true) return true;
  return flags.json !== true && process.stdin.isTTY === true && confirm('Apply this?');
}

async function changeMachines(machine: string, flags: TightenFlags): Promise<void> {
  const { nodes, invitedOnly, hasKeepers } = await callAsOperator<MeshMembers>(flags, 'GET /members');
  const machines = chooseMachines(nodes, machine, flags);
  const after = nodes.map((node) =>
    machines.some(({ did }) => did === node.did)
      ? { ...node, isPersonal: !flags.undo && !flags.serveOnly, isServeOnly: flags.serveOnly === true }
      : node,
  );
  const warnings = [...describeWeakSpots(after)];
  if (flags.serveOnly) {
    const dids = machines.map(({ did }) => did);
    // A first request would elect keepers, perhaps these very machines.
    if (hasKeepers) warnings.push(...(await findLostWorkers(flags, dids)));
    warnings.push(...(await describeOpenInvitations(flags, machines)));
  }
  if (flags.json !== true) {
    printPreview(machines, after, flags, invitedOnly);
    for (const warning of warnings) print(warning);
  }

  const isApplied = machines.length > 0 && (await isConfirmed(flags));
  const unheard = new Map<string, MeshChanged['unheard'][number]>();
  if (isApplied && flags.serveOnly) {
    for (const node of (await makeServers(flags, machines)).unheard) unheard.set(node.did, node);
  }
  for (const { did: node, person } of isApplied && !flags.serveOnly ? machines : []) {
    const wanted = { change: 'assign', node, person: flags.undo ? undefined : person };
    const changed = await callAsOperator<MeshChanged>(flags, 'POST /members', wanted);
    for (const unconfirmedNode of changed.unheard) unheard.set(unconfirmedNode.did, unconfirmedNode);
  }

  if (flags.json === true) print(json({ machines, warnings, isApplied, unheard: [...unheard.values()] }));
  else if (isApplied) printUnheard([...unheard.values()]);
  else note(`Nothing was changed.${machines.length > 0 ? ' To apply this, add --yes.' : ''}`);
}

function chooseMachines(
  nodes: readonly MeshMember[],
  machine: string,
  flags: TightenFlags,
): readonly MeshMember[] {
  const labels = readServerLabels(flags);
  if (flags.serveOnly) return chooseServers(nodes, machine, labels);

  const did = findByNameOrDid(nodes, machine, 'AMP-1220');
  if (!did.ok) throw new AmpError('AMP-1502', did.refusal.message);
  const found = nodes.find((node) => node.did === did.value);
  if (found?.state !== 'member') {
    throw new AmpError('AMP-1502', `${machine} is an operator node, or no member of the mesh.`);
  }

  const { person = found.person } = flags;
  if (person === undefined && flags.undo !== true) {
    throw new AmpError(
      'AMP-1502',
      `Whose machine is ${machine}? Add --person NAME, or --serve-only for a server.`,
    );
  }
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

  for (const machine of machines) print(`${showMachine(machine)} becomes ${describeRole(machine)}.`);
  if (undo === true) return;
  if (machines.length > 0) {
    print(...(serveOnly ? serverEffects : effects));
    if (!isInviteOnly) print('The mesh becomes invite-only.');
    print('An "operate" token starts agent files only on the node that issued it.');
  }

  const staying = after.filter((member) => member.state === 'member' && isTrusted(member));
  if (staying.length > 0) {
    print(
      `These machines stay trusted: ${staying.map(showMachine).join(', ')}. To convert one, run: ampmesh access tighten MACHINE ${serveOnly ? '--serve-only' : '--person NAME'}`,
    );
  }
}

const isTrusted = ({ isPersonal, isServeOnly }: MeshMember) => !isPersonal && !isServeOnly;

/** Describes what undermines the limits of personal and serve-only machines, and the drawbacks of those limits. */
export function describeWeakSpots(nodes: readonly MeshMember[]): readonly string[] {
  const members = nodes.filter(({ state }) => state === 'member' || state === 'operator');
  const silent = members.filter(({ answers }) => !answers).map(showMachine);
  const trustedCount = members.filter(isTrusted).length;
  const lines: string[] = [];

  if (silent.length > 0) {
    lines.push(`These nodes do not answer, and get the limits when they are back: ${silent.join(', ')}.`);
  }
  if (trustedCount < keepersWanted) {
    lines.push(
      `Only ${countOf(trustedCount, 'trusted machine')} can store jobs and queues. To survive the loss of one, you need ${keepersWanted}.`,
    );
  }
  return lines;
}
