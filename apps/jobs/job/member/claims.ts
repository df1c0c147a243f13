/** One agent's claims in one space. A claim is announced in the space, and witnesses consent by direct message. */

import type { Agent, Delivered } from '../../../../client/connection/index.ts';
import { makeId } from '../../../../client/internal.ts';
import type { Space } from '../../../../client/space/index.ts';
import type { Did } from '../../../../protocol/brand.ts';
import { type ClaimEffect, type ClaimInput, createClaims } from '../../../../protocol/job/claims.ts';
import { type JobMessage, jobMessage, readJobMessage } from '../../../../protocol/job/messages.ts';

export interface Claims {
  /**
   * Announces a claim and waits for the witnesses. Resolves with the items that this agent now holds exclusively, for
   * ten seconds.
   */
  claim(about: readonly string[], init?: ClaimWaitInit): Promise<ReadonlySet<string>>;
  isHeld(about: string): boolean;
  /** Releases this agent's claims on these items. */
  letGo(about: readonly string[]): void;
  stop(): void;
}

export interface ClaimWaitInit {
  /** How long to wait for a majority, ms. @default the duration of a claim */
  readonly timeoutMs?: number;
  /**
   * If no majority arrives in time, assume the claim succeeded unless a better one was seen. Use it for work that must
   * proceed without witnesses and is harmless if duplicated. @default false
   */
  readonly isAdvisory?: boolean;
}

export interface ClaimsComponents {
  readonly agent: Pick<Agent, 'did' | 'on' | 'send'>;
  readonly space: Pick<Space, 'id' | 'view' | 'members' | 'post'>;
  readonly onProblem: (error: unknown) => void;
}

/** How long a claim lasts. It covers most of the small tasks that agents volunteer for. */
const claimMs = 10_000;
const aboutMax = 64;

interface Waiting {
  readonly about: Set<string>;
  readonly held: Set<string>;
  readonly done: PromiseWithResolvers<ReadonlySet<string>>;
}

/**
 * Runs the claim protocol. Every member runs it, even without claims, because it witnesses the other members' claims.
 */
export function followClaims({ agent, space, onProblem }: ClaimsComponents): Claims {
  const self = agent.did;
  const waiting = new Map<string, Waiting>();
  /** Id of the claim by which a thing is held. */
  const heldBy = new Map<string, string>();
  const timers = new Set<ReturnType<typeof setTimeout>>();
  const machine = createClaims({
    self,
    witnesses,
    isOpen,
  });
  let named: readonly Did[] = [];

  /** Returns the witnesses that the requester named, or all members if it named none. */
  function witnesses(): readonly Did[] {
    if (named.length === 0) named = space.view().witnesses;
    return named.length > 0 ? named : space.members();
  }

  function isOpen(about: string): boolean {
    const view = space.view();
    const requirement = view.requirements.find((status) => status.id === about);
    if (requirement !== undefined) return requirement.state === 'open';
    return view.concerns.find((concern) => concern.id === about)?.isOpen ?? true;
  }

  function step(input: ClaimInput): void {
    for (const effect of machine.step(input)) perform(effect);
  }

  function perform(effect: ClaimEffect): void {
    switch (effect.type) {
      case 'hold':
        for (const about of effect.about) heldBy.set(about, effect.claim);
        return settle(effect.claim, effect.about, { isHeld: true });
      case 'yield':
        return settle(effect.claim, effect.about, { isHeld: false });
      case 'send-consent':
        return send({ consent: { claim: effect.claim, about: effect.about } }, effect.to);
      case 'post-release': {
        for (const about of effect.about) heldBy.delete(about);
        const intention = { about: effect.about, forMs: 0 };
        return send({ intention, released: effect.claim }, undefined);
      }
      case 'ignored':
    }
  }

  function send(content: JobMessage, to: Did | undefined): void {
    const task = space.view().goalId;
    if (task === undefined) return;
    const message = jobMessage(task, content);
    const isSent = to === undefined ? space.post(message) : agent.send({ ...message, to, space: space.id });
    isSent.catch(onProblem);
  }

  function settle(claim: string, about: readonly string[], { isHeld }: { isHeld: boolean }): void {
    const known = waiting.get(claim);
    if (known === undefined) return;
    for (const topic of about) {
      known.about.delete(topic);
      if (isHeld) known.held.add(topic);
    }
    if (known.about.size > 0) return;
    waiting.delete(claim);
    known.done.resolve(known.held);
  }

  function receive(message: Delivered): void {
    if (message.space !== space.id) return;
    const from = message.from as Did;
    const atMs = Date.now();
    const { consent, intention, released } = readJobMessage(message);
    if (message.to === self && consent !== undefined) {
      step({
        type: 'consent-heard',
        witness: from,
        claim: consent.claim,
        about: consent.about.slice(0, aboutMax),
        atMs,
      });
    }
    if (message.to !== undefined || intention === undefined) return;
    const { isClaim, forMs = 0 } = intention;
    const about = intention.about.slice(0, aboutMax);
    if (released !== undefined) {
      step({ type: 'release-heard', agent: from, claim: released, about, atMs });
    }
    // The coordinator lease and plain announcements are not exclusive.
    else if (isClaim === true && forMs > 0) {
      step({
        type: 'claim-heard',
        claim: message.id,
        agent: from,
        writtenAt: message.at,
        about,
        forMs,
        atMs,
      });
    }
  }

  async function claim(about: readonly string[], init: ClaimWaitInit = {}): Promise<ReadonlySet<string>> {
    const mine = about.filter(isHeld);
    const wanted = about.filter((topic) => !mine.includes(topic));
    const task = space.view().goalId;
    if (wanted.length === 0 || task === undefined) return new Set(mine);
    const id = makeId();
    const known: Waiting = { about: new Set(wanted), held: new Set(), done: Promise.withResolvers() };
    waiting.set(id, known);
    const intention = { about: [...wanted], forMs: claimMs, isClaim: true };
    await space.post({ ...jobMessage(task, { intention }), id });
    const timer = setTimeout(() => {
      timers.delete(timer);
      giveUp(id, known, init.isAdvisory ?? false);
    }, init.timeoutMs ?? claimMs);
    timers.add(timer);
    const held = await known.done.promise;
    clearTimeout(timer);
    timers.delete(timer);
    return new Set([...mine, ...held]);
  }

  /** Ends a claim that got no majority in time. */
  function giveUp(id: string, { about }: Waiting, isAdvisory: boolean): void {
    const rest = [...about];
    if (isAdvisory) return settle(id, rest, { isHeld: true });
    step({ type: 'let-go', claim: id, about: rest, atMs: Date.now() });
    settle(id, rest, { isHeld: false });
  }

  function isHeld(about: string): boolean {
    return machine.isHeld(about, Date.now());
  }

  const endings = [
    agent.on('message', receive),
    agent.on('sent', (message) => receive(message as Delivered)),
  ];

  return {
    claim,
    isHeld,
    letGo(about) {
      for (const topic of about) {
        const id = heldBy.get(topic);
        if (id !== undefined) step({ type: 'let-go', claim: id, about: [topic], atMs: Date.now() });
      }
    },
    stop() {
      for (const end of endings) end();
      for (const timer of timers) clearTimeout(timer);
      for (const waiter of waiting.values()) waiter.done.resolve(new Set());
      waiting.clear();
    },
  };
}
