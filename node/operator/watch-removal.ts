/** Lets a removed node know and say so, and erase its private jobs, also if it was offline when it was removed. */
import { rmSync } from 'node:fs';
import type { Clock } from '../../protocol/ports.ts';
import type { Links } from '../adapters/peers/index.ts';
import { writePrivateFile } from '../local/private-file.ts';
import { removalMarkOf } from '../local/removal-mark.ts';
import type { MeshPeer } from '../runtime/mesh-peer.ts';

const checkEveryMs = 1_000;
const askEveryMs = 60_000;
const purgeEveryMs = 60_000;

interface RemovalWatchInit {
  readonly data: string;
  readonly bootstrap: readonly string[];
  readonly swarmKey: Uint8Array | undefined;
}

/** Runs until the clock stops. */
export function watchRemoval(
  { peer, clock, links }: { readonly peer: MeshPeer; readonly clock: Clock; readonly links: Links },
  { data, bootstrap, swarmKey }: RemovalWatchInit,
): void {
  const { admissions } = peer.tokens;
  let wasRemoved: boolean | undefined;
  let askAtMs = 0;
  let purgeAtMs = 0;
  let signed: unknown;

  /** A node that is turned away gets no connection, so it asks as an invited node does. The reply is a signed record. */
  async function ask(): Promise<void> {
    const { askForAdmission } = await import('../adapters/redeem-invitation.ts');
    signed = await askForAdmission(bootstrap, swarmKey, peer.self);
  }

  function check(): void {
    clock.setTimer(clock.nowMs() + checkEveryMs, check);
    if (signed !== undefined) admissions.receive(signed);
    signed = undefined;
    const isRemoved = admissions.isRemoved();
    if (!isRemoved && clock.nowMs() >= askAtMs && links.findIsolation() === 'turned-away') {
      askAtMs = clock.nowMs() + askEveryMs;
      // Without a reply, "ampmesh status" still reports that the node is turned away.
      ask().catch(() => undefined);
    }
    if (!isRemoved) {
      purgeAtMs = 0;
    }
    // No purge reaches this node any more. It tries again while a private job runs, or the disk is too full.
    else if (clock.nowMs() >= purgeAtMs) {
      purgeAtMs = peer.tokens.onPurge?.() === true ? Number.POSITIVE_INFINITY : clock.nowMs() + purgeEveryMs;
    }
    if (isRemoved === wasRemoved) return;
    wasRemoved = isRemoved;
    if (isRemoved) writePrivateFile(removalMarkOf(data), '');
    else rmSync(removalMarkOf(data), { force: true });
  }

  clock.setTimer(clock.nowMs() + checkEveryMs, check);
}
