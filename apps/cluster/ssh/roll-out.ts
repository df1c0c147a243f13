/** Starts a cluster's SSH hosts. Upgrades go in batches, and stop after the first batch with a fault. */
import { countOf } from '../../../protocol/formatting/count-of.ts';
import { describeLostHost } from '../cluster-plan.ts';
import type { Installation } from '../install/install-hosts.ts';
import type { HostAnswer } from './ssh-hosts.ts';

export interface Rollout {
  readonly installations: readonly Installation[];
  /** The release that is being installed. */
  readonly release?: string | undefined;
  /** If set, all hosts go in batches, also without an upgrade. */
  readonly batchSize?: number | undefined;
  /** Whether an earlier run has reached this host. */
  wasReached(host: string): boolean;
  start(hosts: readonly string[]): Promise<readonly HostAnswer[]>;
  onProgress(line: string): void;
}

const batchShare = 0.1;

/** Resolves with one answer for each host, in their order. */
export async function rollOut(rollout: Rollout): Promise<HostAnswer[]> {
  const batches = listBatches(rollout);
  const answers = new Map<string, HostAnswer>();
  let failed: HostAnswer | undefined;

  for (const [at, hosts] of batches.entries()) {
    const position = batches.length > 1 ? ` (batch ${at + 1} of ${batches.length})` : '';
    rollout.onProgress(`Applying any changes to ${countOf(hosts.length, 'host')}${position}.`);
    const started = await rollout.start(hosts);
    for (const answer of started) answers.set(answer.health.host, answer);

    // A host that ssh cannot reach says nothing about the change.
    failed = started.find(({ health, isReached }) => isReached && health.faults.length > 0);
    if (failed !== undefined) break;
  }

  const fault = `It was not changed, because ${failed?.health.host} has a fault. Correct that, or add --batch ${rollout.installations.length} to change all hosts at once.`;
  return rollout.installations.map(
    ({ host, failure }) =>
      failure ??
      answers.get(host) ?? {
        health: { ...describeLostHost(host, fault), isSkipped: true },
        isReached: false,
      },
  );
}

/** Hosts that have the release already go first, so that repeating the command does not spread a bad one. */
function listBatches({ installations, release, batchSize, wasReached }: Rollout): string[][] {
  const ready = installations.filter(({ failure }) => failure === undefined);
  const isUpgrade = ({ host, before }: Installation) => before !== release && wasReached(host);
  const upgrades = ready.filter(isUpgrade).map(({ host }) => host);
  const others = ready.filter((installation) => !isUpgrade(installation)).map(({ host }) => host);

  if (batchSize !== undefined) return divide([...others, ...upgrades], batchSize);
  return [others, ...divide(upgrades, Math.ceil(ready.length * batchShare))].filter(
    ({ length }) => length > 0,
  );
}

function divide(hosts: readonly string[], size: number): string[][] {
  return [...Map.groupBy(hosts, (_, at) => Math.floor(at / size)).values()];
}
