/** `ampmesh access show` and `access test`, and the check of the expectations before a change. */
import { reasonOf } from '../../client/connection/index.ts';
import type { AccessFacts, MachineReport } from '../../node/access/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import { countOf } from '../../protocol/formatting/count-of.ts';
import { suggest } from '../../protocol/formatting/suggest.ts';
import type { QueueStats } from '../../protocol/queue/index.ts';
import {
  type AccessState,
  expectationsFile,
  readExpectations,
  type TestedExpectation,
  testExpectation,
} from '../../server/access/expectations.ts';
import { listResources, readQueues } from '../../server/access/list-resources.ts';
import { readReports } from '../../server/access/mesh-access.ts';
import { showAccess } from '../../server/access/show-access.ts';
import {
  describePermission,
  describeSubject,
  permissionColumns,
} from '../../server/web-api/browser/access-rows.ts';
import { findNodes } from '../connect/find-nodes.ts';
import { callAsOperator, type OperatorFlags } from '../connect/operator-calls.ts';
import { asPerson } from '../jobs/as-person.ts';
import { exitCodes } from '../terminal/exit.ts';
import { json, note, print, table } from '../terminal/screen.ts';

const isOwnNode = (flags: OperatorFlags) => findNodes(flags, 'operator')[0]!.keyFile !== undefined;

/** Expectations name this machine's paths. */
async function readOwnState(flags: OperatorFlags) {
  if (!isOwnNode(flags)) throw new AmpError('AMP-1502', 'That node does not run on this machine.');
  return readState(flags);
}

async function readState(flags: OperatorFlags) {
  const { machines, ...facts } = await callAsOperator<AccessFacts & { machines?: MachineReport[] }>(
    flags,
    'GET /access?mesh',
  );
  const others = readReports(
    machines ?? [{ machine: 'all other machines', problem: 'this node must be upgraded' }],
  );
  let queues: readonly QueueStats[] = [];
  if (facts.hasQueues) {
    await asPerson({ ...flags, json: flags.json === true }, async (agent) => {
      queues = await readQueues(agent);
    }).catch((error: unknown) => note(`Warning: the queues are left out. ${reasonOf(error)}`));
  }
  const own = await listResources(facts, queues, isOwnNode(flags));
  return { ...facts, ...others, resources: [...own, ...others.resources] };
}

/** The shares of all machines that have no audience. */
export async function listOpenShares(flags: OperatorFlags) {
  const { resources, gaps } = await readState(flags);
  const open = resources.filter(({ kind, audience }) => kind === 'folder' && audience === undefined);
  return { names: open.map(({ name, machine }) => (machine ? `${name} on ${machine}` : name)), gaps };
}

export async function show(name: string | undefined, flags: OperatorFlags): Promise<void> {
  const state = await readState(flags);
  const meant = state.subjects.filter(
    (subject) => name === undefined || subject.name === name || subject.identities[0]?.groups.includes(name),
  );
  if (meant.length === 0) {
    const hint = suggest(
      name!,
      state.subjects.map((subject) => subject.name),
    );
    throw new AmpError(
      'AMP-1502',
      `The mesh has no person, group or machine without a person called "${name}".${hint}`,
    );
  }

  for (const gap of state.gaps) note(gap);
  const shown = meant.map((subject) => showAccess(subject, state.resources, state));
  if (flags.json === true) return print(json(shown));
  for (const access of shown) {
    print(describeSubject(access), table(permissionColumns, access.rows.map(describePermission)), '');
  }
}

const describeFailure = ({ expects, who, target, reason, machine }: TestedExpectation) =>
  `${expects}: { ${who}: [${target}] }${machine ? ` on ${machine}` : ''}: ${reason}.`;

export async function test(flags: OperatorFlags): Promise<void> {
  const own = readExpectations();
  const state = await readOwnState(flags);
  const expectations = [...own, ...state.expectations];
  for (const gap of state.gaps) note(gap);
  if (expectations.length === 0) {
    throw new AmpError(
      'AMP-1502',
      `${expectationsFile()} has no expectations.`,
      {},
      undefined,
      'Write a line such as: never: { bob: [~/Docs/hr] }',
    );
  }

  const tested = expectations.map((expectation) => testExpectation(expectation, state));
  const failed = tested.filter(({ outcome }) => outcome !== 'holds');
  if (failed.length > 0) process.exitCode = exitCodes.failure;
  if (flags.json === true) return print(json(tested));

  for (const expectation of failed) {
    print(`${expectation.outcome === 'broken' ? 'Broken' : 'Not tested'}: ${describeFailure(expectation)}`);
  }
  print(`${tested.length - failed.length} of ${countOf(tested.length, 'expectation')} held.`);
}

/**
 * @param change returns the state as it would be afterwards
 * @param isMeshWide also applies the expectations of the other machines that answer
 * @throws AmpError AMP-1502 if that breaks a `never` that is not broken now. Taking access away is never refused.
 */
export async function refuseBreakingChange(
  flags: OperatorFlags,
  change: (state: AccessState) => AccessState,
  isMeshWide = false,
): Promise<void> {
  const own = readExpectations().filter(({ expects }) => expects === 'never');
  if (own.length === 0 && !isMeshWide) return;
  const before = await (own.length === 0 ? readState : readOwnState)(flags).catch(
    (error: unknown) => void note(`Warning: ${expectationsFile()} was not checked. ${reasonOf(error)}`),
  );
  if (before === undefined) return;
  const expectations = [
    ...own,
    ...(isMeshWide ? before.expectations.filter(({ expects }) => expects === 'never') : []),
  ];

  const after = change(before);
  const broken = expectations
    .map((expectation) => testExpectation(expectation, after))
    .find(
      (expectation) =>
        expectation.outcome === 'broken' && testExpectation(expectation, before).outcome !== 'broken',
    );
  if (broken !== undefined) {
    throw new AmpError(
      'AMP-1502',
      `Nothing was changed, because it would break ${describeFailure(broken)}`,
      {},
      undefined,
      broken.machine === undefined
        ? `If you mean it, first edit ${expectationsFile()}.`
        : `If you mean it, edit access.yaml on ${broken.machine}, or add --force.`,
    );
  }
}
