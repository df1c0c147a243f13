/** The table of a cluster's hosts, and their faults. */
import type { CheckedHost } from '../../apps/cluster/cluster-members.ts';
import type { HostHealth } from '../../apps/cluster/cluster-plan.ts';
import { foldNames } from '../../protocol/machines/index.ts';
import { exitCodes } from '../terminal/exit.ts';
import { json, print, table } from '../terminal/screen.ts';
import type { ClusterFlags } from './open-cluster.ts';

export type ShownHost = CheckedHost & {
  /** The host's task of a Slurm job has not reported yet. */
  readonly isStarting?: boolean;
};

/** Sets the exit code too. @param more further fields of the JSON */
export function printHosts(hosts: readonly ShownHost[], flags: ClusterFlags, more: object = {}): void {
  const ok = hosts.every(
    ({ faults, isStarting, end }) => faults.length === 0 && !isStarting && end === undefined,
  );
  if (!ok) process.exitCode = exitCodes.failure;
  if (flags.json === true) return print(json({ ok, ...more, hosts }));

  print(table(['host', 'node', 'parts', 'embeddings', 'release'], hosts.map(toRow)));
  printGrouped('CHANGED', hosts, ({ changes = [] }) => changes);
  printGrouped('WARNING', hosts, ({ warnings = [] }) => warnings);
  for (const { host, faults, isSkipped } of hosts) {
    for (const fault of isSkipped ? [] : faults) print(`FAULT  ${host}: ${fault}`);
  }
  printGrouped('SKIPPED', hosts, ({ isSkipped, faults }) => (isSkipped ? faults : []));
}

function toRow(health: ShownHost): string[] {
  const { host, parts, embeddingSpace = '', release = '' } = health;
  const state = describeNode(health);
  if (state !== 'connected') return [host, state, '', '', ''];

  const counts = [...Map.groupBy(parts, (part) => part.state)].map(([name, all]) => `${all.length} ${name}`);
  return [host, state, counts.join(', ') || 'none', embeddingSpace, release];
}

function describeNode({ isConnected, isSkipped, isStarting, end }: ShownHost): string {
  if (isStarting) return 'starting';
  if (end === 'notice' || end === 'signal') return 'stopping';
  if (isConnected) return 'connected';
  return isSkipped ? 'not asked' : 'down';
}

/** Prints equal lines once. */
export function printGrouped(
  title: string,
  hosts: readonly HostHealth[],
  listLines: (health: HostHealth) => readonly string[],
): void {
  const lines = hosts.flatMap((health) => listLines(health).map((line) => ({ host: health.host, line })));
  for (const [line, all] of Map.groupBy(lines, (entry) => entry.line)) {
    const names = all.map(({ host }) => host);
    print(`${title}  ${foldNames(names, Infinity)}: ${line}`);
  }
}
