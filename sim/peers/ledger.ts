/**
 * An independent record of the messages between agents and their nodes. It checks that receipts are true, that nothing
 * is delivered twice, and that no acknowledged message is lost.
 */

import type { NodeId } from '../../protocol/brand.ts';
import type { Heard } from '../../protocol/programs/behaviour.ts';
import { type Breach, type Checker, Coverage } from '../check/invariants.ts';
import type { PeerWorld } from './peer-world.ts';
import type { SeenAgent, Witness } from './sim-agent.ts';

interface Sent {
  readonly from: SeenAgent;
  /** The receiver's DID, or `undefined` for a message with several receivers. */
  readonly to: string | undefined;
  /** Whether the message is addressed to the single agent that best matches a capability. */
  readonly isToBest: boolean;
  readonly atMs: number;
  isAccepted: boolean;
  isDead: boolean;
  isKnownDelivered: boolean;
}

const mailBucket = 'mail';

export class MailLedger implements Witness {
  readonly coverage = new Coverage();
  /** Called with a deterministic description of each event. */
  follow: ((text: string) => void) | undefined;

  readonly #sent = new Map<string, Sent>();
  /** For each message id, the DIDs of the agents that received it. */
  readonly #handed = new Map<string, Set<string>>();
  /** Deliveries, keyed by message, agent, delivering node and the time at which the agent moved there. */
  readonly #handedHere = new Set<string>();
  readonly #acknowledged = new Map<string, Set<string>>();
  readonly #mailed = new Set<string>();
  /** The agents that have received anything, by DID. */
  readonly #agents = new Map<string, SeenAgent>();
  #world: PeerWorld | undefined;
  #breach: Breach | undefined;
  /** Checking a receipt scans disks, so it is skipped in a run without {@link checkers}. */
  #isChecking = false;

  /** Connects the ledger to the simulation. Call it first, because receipts are checked against the nodes' disks. */
  watch(world: PeerWorld): void {
    this.#world = world;
  }

  said(agent: SeenAgent, message: Heard & { readonly id: string }): void {
    this.follow?.(`${agent.name} says ${message.type} ${message.id}`);
    if (this.#sent.has(message.id)) return;
    const to = typeof message.to === 'string' ? message.to : undefined;
    this.#sent.set(message.id, {
      from: agent,
      to,
      isToBest: isToBest(message.to),
      atMs: this.#world!.nowMs,
      isAccepted: false,
      isDead: false,
      isKnownDelivered: false,
    });
  }

  heard(agent: SeenAgent, message: Heard, mailId: string | undefined): void {
    this.follow?.(
      `${agent.name} hears ${message.type} ${String(message.id ?? message.level ?? message.code ?? '')}`,
    );
    this.#agents.set(agent.did!, agent);
    if (message.type === 'receipt') this.#recordReceipt(agent, message);
    else if (mailId !== undefined) this.#recordMail(agent, message);
  }

  acknowledged(agent: SeenAgent, mailId: string): void {
    add(this.#acknowledged, mailId, agent.did!);
  }

  crashed(place: number): void {
    this.follow?.(`n${place} crashes`);
    this.coverage.hit('crash');
  }

  sent(place: number, to: NodeId, bytes: Uint8Array): void {
    const view = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
    const head = view.toString('latin1', 0, 18);
    if (head.startsWith('{"packet":"mail"')) this.#seeMail(place, to, JSON.parse(view.toString()));
    if (head.startsWith('{"packet":"space"') && view.includes('"kind":"entries"')) {
      this.coverage.hit('space sync');
    }
  }

  #seeMail(place: number, to: NodeId, packet: { items: { envelope: { id: string }; to: string[] }[] }): void {
    for (const { envelope } of packet.items) {
      const key = `${place} ${envelope.id} ${to}`;
      if (this.#mailed.has(key)) this.coverage.hit('retry');
      this.#mailed.add(key);
    }
  }

  #recordReceipt(agent: SeenAgent, message: Heard): void {
    const receiver = message.receiver as string | undefined;
    for (const id of message.ids as string[]) {
      const sent = this.#sent.get(id);
      if (sent === undefined) continue;
      if (message.level === 'accepted') sent.isAccepted = true;
      if (message.level === 'delivered') sent.isKnownDelivered = true;
      if (message.level === 'dead') {
        sent.isDead = true;
        this.coverage.hit('dead letter');
      }
      if (this.#isChecking && !this.#isTrue(agent, id, sent, String(message.level), receiver)) {
        this.#breach ??= {
          what: `${agent.name} received a false "${message.level}" receipt for ${id}`,
          facts: { id, level: message.level, receiver },
        };
      }
    }
  }

  #isTrue(agent: SeenAgent, id: string, sent: Sent, level: string, receiver: string | undefined): boolean {
    const world = this.#world!;
    if (level === 'accepted') {
      if (sent.to === undefined) return true;
      return this.#isHanded(id, sent.to) || world.isOnDisk(agent.home, mailBucket, `${id}|${sent.to}`);
    }
    if (receiver === undefined) return true;
    const isAcknowledged = this.#acknowledged.get(id)?.has(receiver) === true;
    if (level === 'delivered') return isAcknowledged;
    if (level !== 'stored') return true;
    return isAcknowledged || this.#isAnywhere(id, receiver);
  }

  /** Whether any node has the message on disk. The receiver's home node is checked first, because it usually has it. */
  #isAnywhere(id: string, receiver: string): boolean {
    const world = this.#world!;
    const home = this.#agents.get(receiver)?.home;
    const isHere = (index: number) => world.isOnDisk(index, mailBucket, `${id}|${receiver}`);
    return (home !== undefined && isHere(home)) || world.places.some(({ index }) => isHere(index));
  }

  #isHanded(id: string, receiver: string): boolean {
    return this.#handed.get(id)?.has(receiver) === true;
  }

  #recordMail(agent: SeenAgent, message: Heard): void {
    const id = String(message.id);
    const isMarked = (message.delivery as { redelivered?: boolean } | undefined)?.redelivered === true;
    // Redelivery after a move is allowed, and the client deduplicates it. A new node cannot know what the agent
    // acknowledged elsewhere, and a previous node has handed over its mailbox.
    const stay = `${id} ${agent.did} ${agent.home} ${agent.movedAtMs}`;
    const isAgain = this.#handedHere.has(stay);
    this.#handedHere.add(stay);
    if (!isAgain && this.#isHanded(id, agent.did!)) this.coverage.hit('again elsewhere');
    if (isAgain) {
      if (isMarked) {
        this.coverage.hit('redelivery');
      } else {
        this.#breach ??= { what: `${agent.name} received ${id} twice`, facts: { id, receiver: agent.did } };
      }
    }
    add(this.#handed, id, agent.did!);
    const sent = this.#sent.get(id);
    if (sent !== undefined && sent.to === agent.did && sent.atMs < agent.movedAtMs) {
      this.coverage.hit('relocation');
    }
  }

  /** Counts the accepted single-receiver messages, and how many of them were delivered or became dead letters. */
  totals(): { readonly accepted: number; readonly handed: number; readonly dead: number } {
    let accepted = 0;
    let handed = 0;
    let dead = 0;
    for (const [id, sent] of this.#sent) {
      if ((sent.to === undefined && !sent.isToBest) || !sent.isAccepted) continue;
      accepted++;
      if (sent.to === undefined ? this.#handed.has(id) : this.#isHanded(id, sent.to)) handed++;
      else if (sent.isDead) dead++;
    }
    return { accepted, handed, dead };
  }

  /** Receipts and deliveries are checked as they occur. Losses are checked after the run has settled. */
  checkers(): readonly Checker[] {
    this.#isChecking = true;
    return [
      {
        name: 'receipts are true and no message is delivered twice',
        everyMs: 0,
        check: () => this.#breach,
      },
      {
        name: 'no acknowledged message is lost',
        everyMs: Number.MAX_SAFE_INTEGER,
        check: () => undefined,
        finish: () => this.#findLost(),
      },
      {
        name: 'a sender is notified of every delivery',
        everyMs: Number.MAX_SAFE_INTEGER,
        check: () => undefined,
        finish: () => this.#findUntold(),
      },
    ];
  }

  /**
   * Finds a delivery whose sender got no receipt. Senders that reconnected are exempt, because receipts are not stored.
   */
  #findUntold(): Breach | undefined {
    for (const [id, sent] of this.#sent) {
      const { from, to } = sent;
      if (to === undefined || sent.isKnownDelivered || sent.isDead || from.attachedAtMs > sent.atMs) continue;
      if (sent.isAccepted && this.#acknowledged.get(id)?.has(to) === true) {
        return {
          what: `${id} was acknowledged, but its sender ${from.name} got no receipt`,
          facts: { id, to },
        };
      }
    }
    return undefined;
  }

  #findLost(): Breach | undefined {
    for (const [id, sent] of this.#sent) {
      if (sent.to === undefined || !sent.isAccepted || sent.isDead || this.#isHanded(id, sent.to)) continue;
      const isWaiting = this.#isAnywhere(id, sent.to);
      const what = isWaiting ? 'is still undelivered after all faults ended' : 'was then lost';
      return { what: `${id} from ${sent.from.name} was accepted and ${what}`, facts: { id, to: sent.to } };
    }
    return undefined;
  }
}

function isToBest(to: unknown): boolean {
  return typeof to === 'object' && to !== null && 'capability' in to && (!('count' in to) || to.count === 1);
}

function add(sets: Map<string, Set<string>>, key: string, value: string): void {
  const set = sets.get(key);
  if (set === undefined) sets.set(key, new Set([value]));
  else set.add(value);
}
