/** Subscriptions with the filter `liveness`. The node sends each watched agent's state at once, and then each change. */
import * as z from 'zod';
import type { Did, NodeId } from '../../../protocol/brand.ts';
import { matchSchema } from '../../../protocol/decode.ts';
import { accept, type Checked, refuse } from '../../../protocol/errors.ts';
import type { LivenessEvent } from '../../../protocol/machines/liveness.ts';
import * as f from '../../../protocol/message-fields.ts';
import { maySeeAgent } from '../../permissions/index.ts';
import { livenessTickMs } from '../presence/index.ts';
import type { MessagingComponents } from './messaging-components.ts';

/** In all subscriptions of one agent. It allows a question to every source of a large fleet. */
const watchedMax = 10_000;

export const livenessFilter = z.strictObject({ liveness: z.array(f.did).min(1).max(watchedMax) });

interface Watcher {
  watchedCount: number;
  /** By subscription and watched agent: a summary of the last event. */
  readonly subscriptions: Map<string, Map<Did, string>>;
}

export class LivenessSubscriptions {
  readonly #parts: MessagingComponents;
  readonly #watchers = new Map<Did, Watcher>();
  #isTicking = false;

  constructor(parts: MessagingComponents) {
    this.#parts = parts;
  }

  add(agent: Did, subscription: string, filter: unknown): Checked<string> {
    const read = matchSchema(livenessFilter, filter);
    if (!read.ok) return refuse(read.refusal.code, read.refusal.message, `filter.${read.refusal.path}`);

    this.remove(agent, subscription);
    const watched = new Map(read.value.liveness.map((did) => [did as Did, '']));
    const watcher = this.#watchers.get(agent) ?? { watchedCount: 0, subscriptions: new Map() };
    if (watcher.watchedCount + watched.size > watchedMax) {
      return refuse('AMP-1203', `An agent may watch at most ${watchedMax} agents.`, 'filter.liveness');
    }

    watcher.watchedCount += watched.size;
    watcher.subscriptions.set(subscription, watched);
    this.#watchers.set(agent, watcher);
    this.#sendChanges(agent, subscription, watched);
    this.#tickLater();
    return accept(subscription);
  }

  remove(agent: Did, subscription: string): void {
    const watcher = this.#watchers.get(agent);
    if (watcher === undefined) return;

    watcher.watchedCount -= watcher.subscriptions.get(subscription)?.size ?? 0;
    watcher.subscriptions.delete(subscription);
    if (watcher.watchedCount === 0) this.forget(agent);
  }

  forget(agent: Did): void {
    this.#watchers.delete(agent);
  }

  /** Each tick renews the watch on the machines, and finds the leases that have ended. */
  onTimer(): void {
    this.#isTicking = false;
    for (const [agent, { subscriptions }] of this.#watchers) {
      for (const [subscription, watched] of subscriptions) this.#sendChanges(agent, subscription, watched);
    }
    if (this.#watchers.size > 0) this.#tickLater();
  }

  #tickLater(): void {
    if (this.#isTicking) return;
    this.#isTicking = true;
    const { clock, timers } = this.#parts.core;
    timers.apply(
      'liveness',
      { type: 'set-timer', timer: 'agents', dueAtMs: clock.nowMs() + livenessTickMs },
      this,
    );
  }

  #sendChanges(watcher: Did, subscription: string, watched: Map<Did, string>): void {
    const { presence, roster } = this.#parts;
    const link = presence.local.get(watcher)?.link;
    const guestLimits = link?.access?.limits;

    for (const [agent, before] of watched) {
      const state = this.#readState(agent, maySeeAgent(guestLimits, agent));
      const summary = `${state.verdict} ${state.isOnline} ${state.attachment}`;
      if (summary === before) continue;

      watched.set(agent, summary);
      // A guest learns no names of machines.
      const machine = guestLimits === undefined && state.node ? roster.nameOf(state.node) : undefined;
      link?.send(JSON.stringify({ type: 'event', subscription, event: { ...state, machine } }));
    }
  }

  #readState(agent: Did, isVisible: boolean): LivenessEvent {
    const { core, presence, capabilities } = this.#parts;
    const attachment = isVisible ? presence.registry.locate(agent) : undefined;
    if (attachment === undefined) {
      return { kind: 'liveness', agent, verdict: 'alive', isOnline: false, silentMs: 0 };
    }

    const node = attachment.node as NodeId;
    presence.liveness.expect(node);
    const verdict = presence.liveness.verdictOf(node);
    const isOnline =
      node === core.self
        ? presence.local.get(agent)?.link !== undefined
        : capabilities.index.loadOf(agent, node, core.clock.nowMs()) !== undefined;
    const silentMs = verdict === 'alive' ? 0 : presence.liveness.silentMsOf(node);
    return {
      kind: 'liveness',
      agent,
      verdict,
      isOnline,
      silentMs,
      node,
      attachment: `${node} ${attachment.expiresAt}`,
    };
  }
}
