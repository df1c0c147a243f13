/** This machine's name and labels. They are read for every request to a queue, and rarely change. */
import type { PeerCore } from '../core/index.ts';

export interface OwnMachine {
  readonly name: string;
  readonly labels: readonly string[];
}

const zonePrefix = 'zone=';
/** A leader reads at most 4,096 characters about a caller. */
const labelCharsMax = 1_500;
const ageMsMax = 10_000;

export function cacheOwnMachine(
  { clock }: PeerCore,
  name: string,
  listLabels?: () => readonly string[],
): () => OwnMachine {
  let machine: OwnMachine = { name, labels: [] };
  let readAtMs = -Infinity;

  return () => {
    if (clock.nowMs() - readAtMs < ageMsMax) return machine;
    readAtMs = clock.nowMs();
    machine = { name, labels: fitLabels(listLabels?.() ?? []) };
    return machine;
  };
}

function fitLabels(labels: readonly string[]): readonly string[] {
  return labels.filter(
    (label, at) => label.startsWith(zonePrefix) || labels.slice(0, at + 1).join().length <= labelCharsMax,
  );
}

export function zoneOf({ labels }: OwnMachine): string | undefined {
  return labels.find((label) => label.startsWith(zonePrefix))?.slice(zonePrefix.length);
}
