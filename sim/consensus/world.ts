/**
 * A simulated network of consensus state machines, with one clock, one event queue and a durable log per host.
 * Independent checkers inspect every signature, send and decision.
 */

import type { Did, Sha256 } from '../../protocol/brand.ts';
import type {
  ConsensusEffect,
  ConsensusInput,
  ConsensusInstance,
  ConsensusLimits,
  ConsensusMachine,
  ConsensusMessage,
  LogRow,
  Proposal,
  RecoveredLog,
  Undecided,
  Vote,
} from '../../protocol/consensus/index.ts';
import type { Verified } from '../../protocol/signing/signing.ts';
import { SimKernel } from '../clock/kernel.ts';
import type { Engine } from './engine.ts';
import { createFakeKeys, type FakeKeys, valueIdOf } from './fake-keys.ts';
import type { Host } from './host.ts';
import { instanceOf } from './open-instance.ts';
import { SafetyChecks } from './safety-checks.ts';

/** The maximum delivery time once the network is stable, in virtual ms. All other times derive from it. */
export const delayMs = 100;

/** Returns one delay in ms for each copy of a message that arrives. An empty list means that it is lost. */
export type Network = (from: number, to: number, message: ConsensusMessage) => readonly number[];

export interface WorldOptions {
  readonly engine: Engine;
  readonly n: number;
  readonly limits?: Partial<ConsensusLimits>;
  readonly network?: Network;
  /** Uses real keys and hashes instead of fast fake ones. */
  readonly crypto?: Crypto;
  /** Write every message to JSON and read it back before it is delivered. */
  readonly onWire?: boolean;
}

export interface Crypto {
  readonly keys: FakeKeys;
  readonly valueIdOf: (value: unknown) => Sha256;
  /** One DID per member. */
  readonly dids: readonly Did[];
}

export class World {
  readonly engine: Engine;
  readonly n: number;
  readonly instance: ConsensusInstance;
  readonly keys: FakeKeys;
  readonly valueIdOf: (value: unknown) => Sha256;
  readonly limits: ConsensusLimits;
  readonly #onWire: boolean;
  readonly hosts: Host[] = [];
  readonly #checks: SafetyChecks;
  /** Counts of the protocol paths taken, so that tests can assert that they exercised them. */
  readonly coverage = new Map<string, number>();
  readonly counts = { delivered: 0, dropped: 0, refused: 0, skippedAsOld: 0, signed: 0, sent: 0 };
  /** Called for each sent message, before the network delays or drops it. */
  onSent: (from: Host, message: ConsensusMessage) => void = () => undefined;
  /** Called before each effect of an honest machine; true crashes the host at that point. */
  mayCrash: (host: Host, effect: ConsensusEffect) => boolean = () => false;
  network: Network;
  /** Returns the ms added to a timer's due time, to model clock jumps and late timers. */
  timerSkewMs: (host: Host) => number = () => 0;
  /** Filters messages between hosts. Two hosts can share one member's identity (the Twins method). */
  mayPass: (fromHost: Host, toHost: Host, message: ConsensusMessage) => boolean = () => true;

  readonly #hostsOf: Host[][];
  readonly #kernel = new SimKernel({ startMs: 0 });
  /** Actions between two `run` calls take place one millisecond after the first call ended. */
  #resumeAtMs = 0;

  constructor(options: WorldOptions) {
    this.engine = options.engine;
    this.n = options.n;
    this.instance = instanceOf(options.engine, options.n, options.crypto?.dids);
    this.keys = options.crypto?.keys ?? createFakeKeys(options.engine);
    this.valueIdOf = options.crypto?.valueIdOf ?? valueIdOf;
    this.#checks = new SafetyChecks(this);
    this.#onWire = options.onWire ?? false;
    this.network = options.network ?? (() => [delayMs]);
    this.#hostsOf = Array.from({ length: options.n }, () => []);
    this.limits = {
      timeouts: options.engine.timeoutsForDelay(delayMs),
      resendMs: 5 * delayMs,
      roundLimit: 1_000,
      deadlineAtMs: Number.POSITIVE_INFINITY,
      retentionMs: 1_000_000,
      ...options.limits,
    };
  }

  addHost(
    member: number,
    options: { isHonest?: boolean; candidate?: unknown; memory?: RecoveredLog } = {},
  ): Host {
    const candidate = 'candidate' in options ? options.candidate : `v${member}`;
    const host: Host = {
      id: this.hosts.length,
      member,
      isHonest: options.isHonest ?? true,
      candidate,
      machine: this.#createMachine(member, candidate, options.memory ?? { type: 'fresh' }),
      rows: [],
      timers: new Map(),
      isUp: false,
      wasStarted: false,
      decision: undefined,
      undecided: undefined,
      round: 0,
      evidence: [],
      alarmCount: 0,
      mayReach: () => true,
      mayHear: () => true,
    };
    this.hosts.push(host);
    this.#hostsOf[member]!.push(host);
    return host;
  }

  start(host: Host): void {
    host.isUp = true;
    host.wasStarted = true;
    this.feed(host, { type: 'start', atMs: this.nowMs });
  }

  crash(host: Host): void {
    host.isUp = false;
    host.timers.clear();
  }

  /** Restarts a host with all, some or none of its persisted rows. */
  restart(host: Host, memory: RecoveredLog = { type: 'restored', rows: this.storedRows(host) }): void {
    host.timers.clear();
    if (host.isHonest) this.#cover('restart');
    host.machine = this.#createMachine(host.member, host.candidate, memory);
    this.start(host);
  }

  storedRows(host: Host): LogRow[] {
    return host.rows.map((row) => JSON.parse(row) as LogRow);
  }

  #createMachine(member: number, candidate: unknown, memory: RecoveredLog): ConsensusMachine {
    return this.engine.createConsensusMachine(
      { valueIdOf: this.valueIdOf, isValid: (value) => !String(value).startsWith('bad') },
      {
        instance: this.instance,
        self: this.instance.members[member]!,
        candidate,
        limits: this.limits,
        memory,
      },
    );
  }

  // ---- time

  get nowMs(): number {
    return Math.max(this.#kernel.nowMs(), this.#resumeAtMs);
  }

  at(dueAtMs: number, call: () => void): void {
    this.#kernel.schedule(Math.max(dueAtMs, this.nowMs), call);
  }

  /** Runs until the clock passes `untilMs`, `isDone` returns true after an instant, or no events are left. */
  run(untilMs: number, isDone: () => boolean = () => false): void {
    while (this.#kernel.step(untilMs)) {
      this.#kernel.runFor(0);
      if (isDone()) return;
    }
    this.#resumeAtMs = this.#kernel.nowMs() + 1;
  }

  // ---- messages

  /** Sends a message through the network to every host of a member. */
  send(from: number, to: number, message: ConsensusMessage, filter?: (toHost: Host) => boolean): void {
    this.counts.sent += 1;
    const delays = this.network(from, to, message);
    if (delays.length === 0) this.counts.dropped += 1;
    for (const delay of delays) this.sendAfter(delay, from, to, message, filter);
  }

  /** Bypass the network: the message arrives after `delay` ms. */
  sendAfter(
    delay: number,
    from: number,
    to: number,
    message: ConsensusMessage,
    filter?: (toHost: Host) => boolean,
  ): void {
    const sender = this.instance.members[from]!;
    const delivered = this.#onWire ? this.#throughWire(message) : message;
    if (delivered === undefined) return;
    for (const host of this.#hostsOf[to]!) {
      if (filter !== undefined && !filter(host)) continue;
      if (!host.isHonest && !host.mayHear(from)) continue;
      this.at(this.nowMs + delay, () => {
        if (host.isUp) this.#deliver(host, sender, delivered);
      });
    }
  }

  #throughWire(message: ConsensusMessage): ConsensusMessage | undefined {
    const text = JSON.stringify(this.engine.encodeConsensusMessage(message));
    const decoded = this.engine.decodeConsensusMessage(JSON.parse(text));
    return decoded.ok ? decoded.value : undefined;
  }

  /** Delivers like the runtime: checks relevance, verifies signatures, then steps the state machine. */
  #deliver(host: Host, from: Did, message: ConsensusMessage): void {
    if (!host.machine.isRelevant(from, message, this.nowMs)) {
      this.counts.skippedAsOld += 1;
      return;
    }
    if (!this.#isSigned(message)) {
      this.counts.refused += 1;
      return;
    }
    this.counts.delivered += 1;
    this.feed(host, {
      type: 'message-received',
      atMs: this.nowMs,
      from,
      message: message as Verified<ConsensusMessage>,
    });
  }

  #isSigned(message: ConsensusMessage): boolean {
    return this.engine.visitSigned(
      message,
      (record) =>
        this.engine.isOfInstance(this.instance, record) &&
        this.instance.indexes.has(signerOf(record)) &&
        this.keys.verify(record),
    );
  }

  /** Processes one input and its effects, then any resulting signature inputs, in the runtime's order. */
  feed(host: Host, input: ConsensusInput): void {
    const inputs: ConsensusInput[] = [input];
    for (const next of inputs) {
      for (const effect of host.machine.step(next)) {
        if (effect.type === 'ignored') continue;
        if (host.isHonest && this.mayCrash(host, effect)) {
          this.crash(host);
          return;
        }
        if (effect.type === 'sign') inputs.push(this.#sign(host, effect.record));
        else this.#apply(host, effect);
      }
    }
  }

  #apply(host: Host, effect: ConsensusEffect): void {
    switch (effect.type) {
      case 'persist':
        this.#persist(host, effect.key, effect.value as string);
        break;
      case 'send-to-roster':
        if (host.isHonest) this.#checks.checkOwnWords(host, effect.message);
        if (host.isHonest) this.#cover(turnOf(effect.message));
        this.onSent(host, effect.message);
        for (let to = 0; to < this.n; to++) {
          if (to !== host.member) this.#sendFrom(host, to, effect.message);
        }
        break;
      case 'send-to':
        this.#cover('laggard answered');
        this.#sendFrom(host, this.instance.indexes.get(effect.member)!, effect.message);
        break;
      case 'set-timer':
        this.#setTimer(host, effect.timer, effect.dueAtMs);
        break;
      case 'cancel-timer':
        host.timers.delete(effect.timer);
        break;
      case 'report-decision':
        if (host.isHonest) this.#checks.checkOutcome(host, effect.decision);
        if (host.isHonest) host.decision = effect.decision;
        break;
      case 'report-undecided':
        host.undecided = effect.level;
        break;
      case 'report-evidence':
        host.evidence.push(effect.evidence);
        if (host.isHonest) this.#checks.checkCulprit(effect.culprit, this.#hostsOf);
        break;
      case 'raise-alarm':
        host.alarmCount += 1;
        break;
    }
  }

  #sendFrom(host: Host, to: number, message: ConsensusMessage): void {
    this.send(host.member, to, message, (toHost) => {
      if (!host.isHonest && !host.mayReach(toHost.id, message)) return false;
      return this.mayPass(host, toHost, message);
    });
  }

  #sign(_host: Host, record: Parameters<FakeKeys['sign']>[0]): ConsensusInput {
    this.counts.signed += 1;
    const signed = this.keys.sign(record) as Vote | Proposal | Undecided;
    return { type: 'signed', atMs: this.nowMs, record: signed };
  }

  #persist(host: Host, key: string, value: string): void {
    const seq = Number(key.slice(key.lastIndexOf('/') + 1));
    if (host.isHonest && seq > host.rows.length) {
      this.#checks.violate(`host ${host.id} left a hole in its log`);
    }
    host.rows[seq] = value;
  }

  #setTimer(host: Host, timer: string, dueAtMs: number): void {
    host.timers.set(timer, dueAtMs);
    this.at(dueAtMs + this.timerSkewMs(host), () => {
      if (!host.isUp || host.timers.get(timer) !== dueAtMs) return;
      host.timers.delete(timer);
      this.feed(host, { type: 'timer-fired', atMs: this.nowMs, timer });
    });
    if (!timer.includes('/propose/')) return;
    const round = Number(timer.slice(timer.lastIndexOf('/') + 1));
    if (round > host.round + 1) this.#cover('round skipped');
    host.round = Math.max(host.round, round);
  }

  #cover(turn: string): void {
    this.coverage.set(turn, (this.coverage.get(turn) ?? 0) + 1);
  }

  // ---- queries

  /** The protocol invariants that this run violated. */
  get violations(): readonly string[] {
    return this.#checks.violations;
  }

  honest(): Host[] {
    return this.hosts.filter((host) => host.isHonest);
  }

  maxRound(): number {
    let max = 0;
    for (const host of this.hosts) if (host.isHonest && host.round > max) max = host.round;
    return max;
  }

  isAllDecided(): boolean {
    for (const host of this.hosts) if (host.isHonest && host.decision === undefined) return false;
    return true;
  }
}

function turnOf(message: ConsensusMessage): string {
  switch (message.type) {
    case 'proposal':
      return message.proposal.validRound >= 0 ? 'proposal again' : 'proposal fresh';
    case 'vote':
      if (message.vote.value === null) return `${message.vote.type} nil`;
      return message.vote.validRound >= 0 ? 'prevote on a polka' : message.vote.type;
    case 'certificate':
      return message.certificate.kind;
    case 'evidence':
      return message.evidence.kind;
    case 'undecided':
      return 'undecided';
  }
}

function signerOf(record: Vote | Proposal | Undecided): string {
  if (record.record === 'vote') return record.voter;
  return record.record === 'vote-proposal' ? record.proposer : record.member;
}
