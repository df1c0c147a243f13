/**
 * Anti-entropy for agent locations. Two nodes compare one digest per bucket of agents and exchange only the attachment
 * records in buckets that differ. A node syncs with one neighbour at a time, since later ones add little. New records
 * spread by gossip; this protocol updates nodes that were offline and repairs gossip losses.
 *
 * @see Demers et al. 1987, Epidemic Algorithms for Replicated Database Maintenance
 */
import { BucketDigests } from '../../../discovery/gossip/bucket-digests.ts';
import { syncBucketCount } from '../../../discovery/index-messages.ts';
import type { AttachmentRegistry, RegistryEffect } from '../../../protocol/attachment/registry.ts';
import type { Did, NodeId } from '../../../protocol/brand.ts';
import type { JsonObject } from '../../../protocol/json.ts';
import type { PeerCore } from '../core/index.ts';
import { encodeAttachments, encodePacket } from '../core/index.ts';

export interface AttachmentSync {
  /** Queues a sync with a newly connected neighbour. */
  greet(node: NodeId): void;
  forget(node: NodeId): void;
  /** Updates the digests after a registry change. */
  noted(effect: RegistryEffect): void;
  /** Handles a neighbour's digests. */
  onPacket(from: NodeId, body: JsonObject): void;
  /** Records that a neighbour replied with `count` records, so it need not be asked again. */
  answered(from: NodeId, count: number): void;
}

/** Time allowed for one neighbour before the next is asked. Heuristic: several cross-continent round trips. */
const turnMs = 1_000;
/** Attempts per unresponsive neighbour, in case of packet loss. */
const attemptsMax = 3;
/** Sync interval when no difference is known. */
const idleMs = 30_000;
/**
 * While agents keep joining, neighbours differ by records still in transit. The next sync therefore waits for a quiet
 * `turnMs`, but at most this long. Heuristic: the same delay as the capability-record sync.
 */
const restMaxMs = 3_000;
/** Maximum number of attachment records per packet, and per complete response (`answerMax`). */
const perPacket = 64;
const answerMax = 4_096;
const shortDigest = /^[0-9a-f]{0,64}$/;

export function createAttachmentSync(core: PeerCore, registry: AttachmentRegistry): AttachmentSync {
  const digests = new BucketDigests<Did>({
    hash: core.keys.hash,
    eachName: (visit) => {
      for (const agent of registry.agents()) visit(agent);
    },
    describe: (agent) => `${agent} ${registry.locate(agent)?.sig ?? ''}`,
  });
  /** FIFO queue of neighbours to sync with, with the number of unanswered attempts for each. */
  const waiting = new Map<NodeId, number>();
  const neighbours: NodeId[] = [];
  let turn = 0;
  let isRunning = false;
  let dueAtMs = 0;
  /** Pause after the next request. It doubles with each consecutive response that adds nothing. */
  let gapMs = turnMs;
  let changedAtMs = Number.NEGATIVE_INFINITY;
  let answeredAtMs = Number.NEGATIVE_INFINITY;

  function next(): void {
    const [first] = waiting;
    const settledAtMs = Math.min(changedAtMs + turnMs, answeredAtMs + restMaxMs);
    if (first !== undefined && settledAtMs > core.clock.nowMs()) {
      isRunning = true;
      return wakeAt(settledAtMs);
    }
    const node = first?.[0] ?? neighbours[turn++ % Math.max(1, neighbours.length)];
    isRunning = first !== undefined;
    if (node !== undefined) ask(node, first?.[1] ?? attemptsMax);
    wakeAt(core.clock.nowMs() + (isRunning ? gapMs : idleMs));
  }

  function wakeAt(atMs: number): void {
    dueAtMs = atMs;
    core.timers.apply('attachments', { type: 'set-timer', timer: 'turn', dueAtMs }, next);
  }

  function ask(node: NodeId, attempts: number): void {
    waiting.delete(node);
    if (attempts + 1 < attemptsMax) waiting.set(node, attempts + 1);
    const body = { buckets: digests.list() };
    core.turn.afterCommit(() =>
      core.transport.send(node, encodePacket({ packet: 'machine', machine: 'attachments', body })),
    );
  }

  function onPacket(from: NodeId, { buckets }: JsonObject): void {
    if (!isDigestList(buckets)) return core.countIgnored('attachments', 'bad-digests');
    const different = digests.namesWhereDifferent(buckets);
    // The neighbour has the same attachments as this node, so it need not be asked.
    if (different.length === 0) waiting.delete(from);
    const known = different.flatMap((agent) => registry.locate(agent) ?? []).slice(0, answerMax);
    // Always send at least one packet. An empty one means that there is nothing to add.
    for (let at = 0; at === 0 || at < known.length; at += perPacket) {
      const texts = known
        .slice(at, at + perPacket)
        .map((attachment) => core.decoding.attachments.textOf(attachment));
      core.turn.afterCommit(() => core.transport.send(from, encodeAttachments(texts)));
    }
  }

  return {
    greet(node) {
      if (!neighbours.includes(node)) neighbours.push(node);
      waiting.set(node, 0);
      gapMs = turnMs;
      const soonMs = core.clock.nowMs() + turnMs;
      if (!isRunning) next();
      else if (dueAtMs > soonMs) wakeAt(soonMs);
    },
    forget(node) {
      waiting.delete(node);
      const at = neighbours.indexOf(node);
      if (at >= 0) neighbours.splice(at, 1);
    },
    noted(effect) {
      if (effect.type === 'ignored') return;
      digests.changed(effect.agent);
      changedAtMs = core.clock.nowMs();
    },
    onPacket,
    answered(from, count) {
      if (!waiting.delete(from)) return;
      answeredAtMs = core.clock.nowMs();
      gapMs = count > 0 ? turnMs : Math.min(idleMs, 2 * gapMs);
    },
  };
}

function isDigestList(value: unknown): value is readonly string[] {
  return (
    Array.isArray(value) &&
    value.length === syncBucketCount &&
    value.every((digest) => typeof digest === 'string' && shortDigest.test(digest))
  );
}
