/**
 * The light mode: runs behaviours on a {@link LightWorld}, without nodes. It routes messages, and stands in for a node's
 * spaces, traces and votes. If no packet can be lost, a message costs one event and no acknowledgement.
 */
import type { VectorSource } from '../../discovery/vector-source.ts';
import type { Did } from '../../protocol/brand.ts';
import { readAgentMessage } from '../../protocol/decode.ts';
import { planResendMs } from '../../protocol/delivery/retry.ts';
import type { Refusal } from '../../protocol/errors.ts';
import { type EdgeMessageOf, isEdgeType } from '../../protocol/messages.ts';
import type { Behaviour, Heard, Said } from '../../protocol/programs/behaviour.ts';
import type { RandomStream } from '../clock/random.ts';
import { ticksPerMs } from '../clock/ticks.ts';
import type { Thinker } from '../llm/index.ts';
import type { FaultRule } from '../network/faults.ts';
import type { LinkModel } from '../network/link-model.ts';
import { createAddresses, findAddress, listOthers, MessageIds } from './addresses.ts';
import { LightAgent, type LightHost, needsFullMode } from './light-agent.ts';
import { LightCapabilities } from './light-capabilities.ts';
import { LightTraces, type TraceVersion } from './light-traces.ts';
import { LightVotes } from './light-votes.ts';
import { envelopeBytes, LightWorld } from './light-world.ts';
import { drawnNodesMax, eventsMax } from './run-log.ts';

export interface LightMeshInit extends Pick<LightHost, 'agentCount' | 'figures'> {
  readonly seed: number;
  readonly link: LinkModel;
  readonly faults: readonly FaultRule[];
  /** No loss, fault or crash can occur. */
  readonly isLossless: boolean;
  /** Whether packet sizes affect delays. */
  readonly hasUplinks: boolean;
  readonly readMs: number;
  /** The neighbours of each agent. `undefined` means all others. */
  readonly neighbours: readonly (readonly number[])[] | undefined;
  readonly thinker: Thinker;
  openVectors(): VectorSource;
  onRefused(agent: LightAgent, error: Heard): void;
}

/** Kernel event kinds. The other bits name the agent, and `a` is the slot of the payload. */
const alarmKind = 1 << 28;
const messageKind = 2 << 28;
const traceKind = 3 << 28;
const agentMask = (1 << 28) - 1;
/** Validation costs more than delivery, so only this many valid messages of each type are validated. */
const validatedMax = 8;
/**
 * A node sends a deposit in the commons directly only to the nodes that it is connected with, and it dials this many.
 * The other nodes fetch the deposit when they next exchange summaries.
 */
const dialCount = 10;
const summaryIntervalMs = 1_000;
export class LightMesh implements LightHost {
  readonly world: LightWorld;
  readonly agentCount: number;
  readonly agents: LightAgent[] = [];
  readonly figures: LightHost['figures'];
  /** Counts of messages between agents. */
  readonly totals = { sent: 0, delivered: 0, dead: 0 };
  /** Observes each message between agents when it arrives. */
  onDelivery: ((to: LightAgent, message: Heard) => void) | undefined;

  readonly #init: LightMeshInit;
  /** Reading a behaviour through its agent would add one cache miss to every event. */
  readonly #behaviours: Behaviour[] = [];
  readonly #payloads: unknown[] = [];
  readonly #freeSlots: number[] = [];
  readonly #validated = new Map<string, number>();
  readonly #spaces = new Map<unknown, Set<number>>();
  /** The sender of each broadcast, by id, and the last broadcast that each agent received. */
  readonly #broadcasters = new Map<unknown, number>();
  readonly #lastBroadcasts = new Map<number, unknown>();
  readonly #capabilities: LightCapabilities;
  readonly #votes: LightVotes;
  /** The probability that two full nodes would be connected. */
  readonly #connectedShare: number;
  #traces: LightTraces | undefined;
  readonly #ids = new MessageIds();

  constructor(init: LightMeshInit) {
    this.#init = init;
    ({ agentCount: this.agentCount, figures: this.figures } = init);
    this.world = new LightWorld({ ...init, dids: createAddresses(init.agentCount) });
    this.#connectedShare = 1 - Math.max(0, 1 - dialCount / (init.agentCount - 1)) ** 2;
    this.#capabilities = new LightCapabilities(init.openVectors);
    this.#votes = new LightVotes(this.world, (from, to, message) => this.#carry(from, to, message));
    this.world.kernel.register((slot, code) => this.#handle(slot, code));
  }

  /** Adds the next agent and starts it. */
  join(behaviour: Behaviour, random: RandomStream): void {
    const index = this.agents.length;
    const agent = new LightAgent(this, index, this.world.dids[index]!, random);
    this.agents.push(agent);
    this.#behaviours.push(behaviour);
    if (behaviour.capability !== undefined) this.#capabilities.add(index, behaviour.capability);
    behaviour.start?.(agent);
  }

  restart(index: number): void {
    if (this.world.isUp(index)) return;
    this.world.restart(index);
    this.#behaviours[index]!.start?.(this.agents[index]!);
  }

  nowMs(): number {
    return this.world.kernel.nowMs();
  }

  neighboursOf(agent: number): readonly Did[] {
    const { dids } = this.world;
    const joined = this.agents.length;
    const numbers = this.#init.neighbours?.[agent];
    if (numbers === undefined) return listOthers(dids, joined, agent);
    return (joined === this.agentCount ? numbers : numbers.filter((index) => index < joined)).map(
      (index) => dids[index]!,
    );
  }

  after(agent: number, delayMs: number, word: string): void {
    const isDelay = delayMs >= 0;
    if (!isDelay) throw new RangeError(`\`after\` needs a delay of at least 0 ms, not ${delayMs}`);
    if (this.#init.isLossless) this.#post(this.#tickAfter(delayMs), alarmKind | agent, word);
    else this.world.after(agent, delayMs, () => this.#wake(agent, { type: 'alarm', word }));
  }

  ask(agent: number, model: string, prompt: string, system?: string): string {
    const { request, answerMs, finish } = this.#init.thinker.ask(agent, model, prompt, system);
    this.world.after(agent, answerMs, () =>
      this.#wake(agent, { type: 'thought', request, text: finish().text }),
    );
    return request;
  }

  send(agent: LightAgent, message: Said): string {
    const id = (message.id as string | undefined) ?? this.#ids.next();
    if (!this.#init.isLossless && !this.world.isUp(agent.index)) return id;
    const refusal = this.#validate(message) ?? this.#route(agent, message, id);
    if (refusal === undefined) return id;
    const error = { type: 'error', ...refusal, about: message.request ?? id };
    this.#init.onRefused(agent, error);
    this.#reply(agent.index, error);
    return id;
  }

  #validate(message: Said): Refusal | undefined {
    const count = this.#validated.get(message.type) ?? 0;
    if (count >= validatedMax) return undefined;
    const read = readAgentMessage(JSON.stringify(message));
    if (!read.ok) return read.refusal;
    this.#validated.set(message.type, count + 1);
    return undefined;
  }

  #route(agent: LightAgent, message: Said, id: string): Refusal | undefined {
    const { index } = agent;
    const { type, to } = message;
    if (typeof to === 'string') {
      const receiver = findAddress(this.world.dids, to);
      if (receiver < 0) return void this.#giveUp(index, id);
      if (type === 'invite') this.#membersOf(message.space, index).add(receiver);
      return void this.#dispatch(agent, receiver, message, id);
    }
    switch (type) {
      case 'deposit':
        return this.#deposit(index, message as EdgeMessageOf<'deposit'>);
      case 'sense': {
        const traces = this.#openTraces().sense(index, message as EdgeMessageOf<'sense'>, this.#elapsedMs());
        return void this.#reply(index, { type: 'sensed', request: message.request, traces });
      }
      case 'decide':
        return this.#votes.decide(
          index,
          message as EdgeMessageOf<'decide'>,
          this.#membersOf(message.space, index),
        );
      case 'vote':
        return this.#votes.vote(index, message as EdgeMessageOf<'vote'>);
    }
    if (isEdgeType(type)) throw needsFullMode(`\`${type}\` messages`);
    const receivers = this.#findReceivers(index, message, id);
    if (receivers.length === 0 && to !== undefined) this.#giveUp(index, id);
    for (const receiver of receivers) this.#dispatch(agent, receiver, message, id);
    return undefined;
  }

  /** The receivers of a message that names no single agent. */
  #findReceivers(from: number, { type, to, space, query, parent }: Said, id: string): readonly number[] {
    if (to !== undefined) {
      const {
        capability,
        count = 1,
        min,
      } = to as { capability?: string; count?: number | 'all'; min?: number };
      if (capability === undefined) throw needsFullMode(`the address ${JSON.stringify(to)}`);
      return this.#capabilities.find(
        capability,
        from,
        count === 'all' ? Number.POSITIVE_INFINITY : count,
        min,
      );
    }
    if (space !== undefined) {
      const members = this.#membersOf(space, from);
      return members.has(from) ? [...members].filter((member) => member !== from) : [];
    }
    if (type === 'broadcast') {
      const receivers = this.#capabilities.find(String(query), from, this.agentCount);
      this.#broadcasters.set(id, from);
      for (const receiver of receivers) this.#lastBroadcasts.set(receiver, id);
      return receivers;
    }
    const asker = this.#broadcasters.get(parent ?? this.#lastBroadcasts.get(from));
    if (type === 'capability_match' && asker !== undefined) return [asker];
    throw needsFullMode(`a \`${type}\` without \`to\` or \`space\``);
  }

  /** The first agent to name a space owns it. */
  #membersOf(space: unknown, owner: number): Set<number> {
    if (!this.#spaces.has(space)) this.#spaces.set(space, new Set([owner]));
    return this.#spaces.get(space)!;
  }

  /** Gives the receiver its own copy, so that agents share no objects. */
  #dispatch({ index: from, self }: LightAgent, to: number, message: Said, id: string): void {
    const { type, content } = message;
    const heard: Record<string, unknown> & Heard = {
      type,
      id,
      from: self,
      to: message.to,
      at: this.nowMs(),
      content: copy(content),
    };
    for (const key in message) {
      if (key !== 'type' && key !== 'to' && key !== 'content' && key !== 'from') {
        heard[key] = copy(message[key]);
      }
    }
    const { log } = this.world;
    if (this.totals.sent++ < eventsMax) log.note(this.world.elapsedMs, 'said', { from, to, type });
    else log.omit(1);
    if (from < drawnNodesMax && to < drawnNodesMax) log.passed(from, to);
    this.#carry(from, to, heard);
  }

  #carry(from: number, to: number, message: Heard): void {
    if (from === to) return this.#reply(to, message);
    const { link, isLossless, hasUplinks, readMs } = this.#init;
    const bytes = envelopeBytes + (hasUplinks ? JSON.stringify(message).length : 0);
    if (!isLossless) {
      const giveUp = () => 'id' in message && this.#giveUp(from, String(message.id));
      return this.world.deliver(from, to, bytes, () => this.#reply(to, message), giveUp);
    }
    const { nowTick } = this.world.kernel;
    this.#post(
      nowTick + link.delayTicks(from, to, bytes, nowTick) + readMs * ticksPerMs,
      messageKind | to,
      message,
    );
  }

  #giveUp(from: number, id: string): void {
    this.totals.dead++;
    this.#reply(from, { type: 'receipt', level: 'dead', ids: [id], reason: 'No receiver could be reached.' });
  }

  /** Hands a message to a behaviour after its reading time. */
  #reply(agent: number, message: Heard): void {
    this.#post(this.#tickAfter(this.#init.readMs), messageKind | agent, message);
  }

  #openTraces(): LightTraces {
    this.#traces ??= new LightTraces(this.world.dids, this.#init.faults);
    return this.#traces;
  }

  #deposit(author: number, message: EdgeMessageOf<'deposit'>): Refusal | undefined {
    const traces = this.#openTraces();
    const version = traces.deposit(author, message, this.#elapsedMs());
    if ('code' in version) return version;
    const { kernel, link, random } = this.world;
    const isDirect = (message.space ?? 'commons') !== 'commons' || random.chance(this.#connectedShare);
    const sendTick = isDirect
      ? kernel.nowTick
      : kernel.nowTick + random.below(summaryIntervalMs * ticksPerMs);
    if (this.#init.isLossless) {
      const delayTicks = link.delayTicks(
        author,
        random.below(this.agentCount),
        envelopeBytes,
        kernel.nowTick,
      );
      this.#post(sendTick + delayTicks, traceKind, version);
    } else {
      for (const replica of traces.replicas.keys()) {
        kernel.scheduleTick(sendTick, () => this.#spread(author, replica, version, 1));
      }
    }
    const { request, location: entity } = message;
    if (request !== undefined) {
      this.#reply(author, { type: 'found', request, what: 'deposit', complete: true, items: [{ entity }] });
    }
    return undefined;
  }

  /** Sends a trace to a random agent of the replica, until it has arrived or the author has a newer version. */
  #spread(author: number, replica: number, version: TraceVersion, attempts: number): void {
    const { kernel, random } = this.world;
    const traces = this.#openTraces();
    if (traces.has(replica, version) || (attempts > 1 && version.trace.latest !== version)) return;
    const apply = () => traces.apply(replica, version, this.#elapsedMs());
    if (this.world.isUp(author)) {
      this.world.transmit(author, random.pick(traces.replicas[replica]!), envelopeBytes, apply);
    }
    // Replicas repair losses within seconds, so the backoff stops growing early.
    const waitMs = planResendMs(String(author), Math.min(3, attempts));
    kernel.schedule(this.nowMs() + waitMs, () => this.#spread(author, replica, version, attempts + 1));
  }

  /** A small integer, which unlike Unix ms needs no allocation. */
  #elapsedMs(): number {
    return Math.floor(this.world.kernel.nowTick / ticksPerMs);
  }

  /** Timers fire on whole milliseconds, as in the full mode. */
  #tickAfter(delayMs: number): number {
    const { nowTick } = this.world.kernel;
    return Math.max(nowTick, (this.#elapsedMs() + Math.ceil(delayMs)) * ticksPerMs);
  }

  #post(dueTick: number, code: number, payload: unknown): void {
    const slot = this.#freeSlots.pop() ?? this.#payloads.length;
    this.#payloads[slot] = payload;
    this.world.kernel.scheduler.schedule(dueTick, slot, code);
  }

  #handle(slot: number, code: number): true {
    const payload = this.#payloads[slot];
    const index = code & agentMask;
    this.#payloads[slot] = undefined;
    this.#freeSlots.push(slot);
    if (code - index === alarmKind) this.#wake(index, { type: 'alarm', word: payload });
    else if (code - index === traceKind) this.#traces!.apply(0, payload as TraceVersion, this.#elapsedMs());
    else if (this.#init.isLossless || this.world.isUp(index)) {
      const message = payload as Heard;
      if (message.id !== undefined) this.totals.delivered++;
      this.onDelivery?.(this.agents[index]!, message);
      this.#wake(index, message);
    }
    return true;
  }

  #wake(index: number, message: Heard): void {
    this.#behaviours[index]!.on(message, this.agents[index]!);
  }
}

/** A deep copy of JSON data. */
function copy(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) return value.map(copy);
  const copied: Record<string, unknown> = { ...value };
  for (const key in copied) if (typeof copied[key] === 'object') copied[key] = copy(copied[key]);
  return copied;
}
