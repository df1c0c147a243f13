/**
 * The network of the light mode and of the mechanism models: agents without nodes, with latency, loss, faults, crashes
 * and restarts. Messages are retried until acknowledged, and a crash cancels an agent's timers.
 */
import type { Did } from '../../protocol/brand.ts';
import { utf8 } from '../../protocol/bytes.ts';
import { planResendMs } from '../../protocol/delivery/retry.ts';
import { encodeDid } from '../../protocol/identity/did.ts';
import { SimKernel } from '../clock/kernel.ts';
import { RandomStream } from '../clock/random.ts';
import { ticksPerMs } from '../clock/ticks.ts';
import { type FaultRule, FaultRules } from '../network/faults.ts';
import { createLinkModel, type LinkModel, type LinkSettings, lost } from '../network/link-model.ts';
import type { PeerPlaces } from '../network/places.ts';
import type { RunResult, SeriesPoint } from '../scenario/model.ts';
import { hashBytes } from '../shell/sim-keys.ts';
import { RunLog } from './run-log.ts';

export interface LightWorldInit {
  readonly seed: number;
  readonly agentCount: number;
  readonly link: LinkSettings | LinkModel;
  readonly faults?: readonly FaultRule[];
  /** The peers' locations, for latencies between regions. */
  readonly places?: PeerPlaces;
  /** The agents' addresses. @default derived from their indices */
  readonly dids?: readonly Did[];
}

export interface MailItem {
  readonly from: number;
  readonly to: number;
  readonly type: string;
  readonly body: unknown;
  /** The conversation that the message belongs to. */
  readonly thread: string;
}

export interface Resident {
  hear(message: MailItem): void;
  /** Called after a restart, to restore persisted state. */
  restart?(): void;
}

/** A message in the outbox. */
interface Parcel {
  readonly id: number;
  readonly from: number;
  readonly to: number;
  readonly bytes: number;
  arrive(): void;
  giveUp(): void;
  attempts: number;
  isHeard: boolean;
  isAcknowledged: boolean;
}

/** The overhead of ids, times, DIDs and signature per message. Real envelopes have 380 to 450 bytes. */
export const envelopeBytes = 400;
const acknowledgementBytes = 120;
/** After this many attempts the outbox gives up, as a node does when a message expires. */
const attemptsMax = 12;

export class LightWorld {
  readonly kernel = new SimKernel();
  readonly random: RandomStream;
  readonly link: LinkModel;
  readonly faults: FaultRules | undefined;
  readonly dids: readonly Did[];
  /** Names of time metrics that are only lower bounds, because the run ended first. */
  readonly censored: string[] = [];
  readonly log: RunLog;
  /** Counts of messages, of packets (including retries and acknowledgements), and of their bytes. */
  messageCount = 0;
  packetCount = 0;
  byteCount = 0;

  readonly #startMs: number;
  #indices: ReadonlyMap<Did, number> | undefined;
  readonly #residents: (Resident | undefined)[] = [];
  readonly #isUp: boolean[];
  /** Restart count per agent, used to discard actions scheduled before a crash. */
  readonly #lives: number[];
  readonly #timers: (Map<string, () => void> | undefined)[] = [];

  constructor(init: LightWorldInit) {
    const { agentCount } = init;
    this.random = RandomStream.fromSeed(init.seed).split('small-world');
    this.link =
      'delayTicks' in init.link
        ? init.link
        : createLinkModel(init.link, this.random.split('link'), agentCount, init.places);
    if (init.faults !== undefined && init.faults.length > 0) {
      this.faults = new FaultRules(init.faults, agentCount, this.random.split('faults'));
    }
    this.dids =
      init.dids ?? Array.from({ length: agentCount }, (_, i) => encodeDid(hashBytes(utf8(`agent ${i}`))));
    this.#isUp = this.dids.map(() => true);
    this.#lives = this.dids.map(() => 0);
    this.#startMs = this.kernel.nowMs();
    this.log = new RunLog(agentCount);
  }

  /** Virtual Unix ms. */
  get nowMs(): number {
    return this.kernel.nowMs();
  }

  /** Virtual ms since the start. */
  get elapsedMs(): number {
    return this.kernel.nowMs() - this.#startMs;
  }

  settle(agent: number, resident: Resident): void {
    this.#residents[agent] = resident;
  }

  indexOf(did: Did): number {
    this.#indices ??= new Map(this.dids.map((agentDid, i) => [agentDid, i]));
    return this.#indices.get(did) ?? -1;
  }

  isUp(agent: number): boolean {
    return this.#isUp[agent]!;
  }

  /** Sends a message. It is delivered once, unless the receiver stays unreachable through all retries. */
  send(from: number, to: number, type: string, body: unknown, thread: string): void {
    if (!this.isUp(from) || to < 0) return;
    const message = { from, to, type, body, thread };
    const bytes = envelopeBytes + JSON.stringify(body ?? null).length;
    this.log.said(message, this.elapsedMs);
    this.deliver(from, to, bytes, () => {
      this.log.heard(message, this.elapsedMs);
      this.#residents[to]?.hear(message);
    });
  }

  /** Retries until the receiver acknowledges. Calls `arrive` once, or `giveUp` if every attempt was lost. */
  deliver(from: number, to: number, bytes: number, arrive: () => void, giveUp = (): void => undefined): void {
    const id = ++this.messageCount;
    this.#attempt({
      id,
      from,
      to,
      bytes,
      arrive,
      giveUp,
      attempts: 0,
      isHeard: false,
      isAcknowledged: false,
    });
  }

  /** Runs `action` after a delay, unless the agent crashes first. */
  after(agent: number, delayMs: number, action: () => void): void {
    const life = this.#lives[agent];
    this.kernel.schedule(this.nowMs + Math.max(0, delayMs), () => {
      if (this.isUp(agent) && this.#lives[agent] === life) action();
    });
  }

  setTimer(agent: number, name: string, dueAtMs: number, fire: () => void): void {
    this.cancelTimer(agent, name);
    const timers = this.#timers[agent] ?? new Map<string, () => void>();
    this.#timers[agent] = timers;
    const cancel = this.kernel.schedule(dueAtMs, () => {
      timers.delete(name);
      fire();
    });
    timers.set(name, cancel);
  }

  cancelTimer(agent: number, name: string): void {
    this.#timers[agent]?.get(name)?.();
    this.#timers[agent]?.delete(name);
  }

  crash(agent: number): void {
    if (!this.isUp(agent)) return;
    this.#isUp[agent] = false;
    this.#lives[agent]!++;
    for (const cancel of this.#timers[agent]?.values() ?? []) cancel();
    this.#timers[agent]?.clear();
    this.log.note(this.elapsedMs, 'crash', { agent });
  }

  restart(agent: number): void {
    if (this.isUp(agent)) return;
    this.#isUp[agent] = true;
    this.log.note(this.elapsedMs, 'restart', { agent });
    this.#residents[agent]?.restart?.();
  }

  /** Runs until `isOver` returns true or the time is up. `isOver` is checked after each event. */
  run(durationMs: number, isOver: () => boolean = () => false): void {
    const endMs = this.#startMs + this.elapsedMs + durationMs;
    while (!isOver()) if (!this.kernel.step(endMs)) break;
  }

  /** Sends one packet, without retries. */
  transmit(from: number, to: number, bytes: number, arrive: () => void): void {
    this.packetCount++;
    this.byteCount += bytes;
    const now = this.kernel.nowTick;
    const delay = this.link.delayTicks(from, to, bytes, now);
    const { copies, delayTicks } = this.faults?.decide(from, to, now) ?? { copies: 1, delayTicks: 0 };
    if (delay === lost) return;
    for (let copy = 0; copy < copies; copy++) {
      this.kernel.scheduleTick(now + delay + delayTicks + copy, () => {
        if (this.isUp(to)) arrive();
      });
    }
  }

  /** Returns the run's result. Its digest covers every event and the metrics. */
  finish(
    metrics: Readonly<Record<string, number>>,
    series?: readonly SeriesPoint[],
    shareSeries?: readonly string[],
  ): RunResult {
    this.kernel.digest.addText(JSON.stringify(metrics));
    return {
      metrics,
      ...(this.censored.length === 0 ? {} : { censored: this.censored }),
      digest: this.kernel.digest.toString(),
      eventCount: this.kernel.eventCount,
      ...(series === undefined ? {} : { series }),
      ...(shareSeries === undefined ? {} : { shareSeries }),
      ...this.log.result(),
    };
  }

  #attempt(parcel: Parcel): void {
    const { from, to, bytes } = parcel;
    if (parcel.isAcknowledged) return;
    if (parcel.attempts >= attemptsMax) return parcel.isHeard ? undefined : parcel.giveUp();
    parcel.attempts++;
    if (this.isUp(from)) this.transmit(from, to, bytes, () => this.#arrive(parcel));
    const waitMs = planResendMs(String(parcel.id), parcel.attempts);
    this.kernel.scheduleTick(this.kernel.nowTick + waitMs * ticksPerMs, () => this.#attempt(parcel));
  }

  #arrive(parcel: Parcel): void {
    this.transmit(parcel.to, parcel.from, acknowledgementBytes, () => {
      parcel.isAcknowledged = true;
    });
    if (parcel.isHeard) return;
    parcel.isHeard = true;
    parcel.arrive();
  }
}
