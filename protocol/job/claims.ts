/**
 * Leaderless mutual exclusion within a job, safe under any clocks and delays. An agent announces a claim in the space,
 * each witness consents to one claim at a time, and a majority of consents grants it. Among concurrent claims the
 * earliest (time, DID) wins; the others yield, which frees their witnesses. Any two majorities overlap, so two agents
 * never hold the same item.
 * @see Maekawa 1985, "A √N algorithm for mutual exclusion": quorum permissions, and yielding to break a deadlock
 * @see Gray & Cheriton 1989, "Leases": a permission that expires if its holder dies
 */
import type { Did } from '../brand.ts';
import { compareText } from '../bytes.ts';
import { BoundedSet } from '../collections/bounded.ts';
import { type Ignored, ignore, type Machine, type MachineInput } from '../machine.ts';

/** A claim as it was announced. */
export interface ClaimFacts {
  /** Id of the entry that announced it. */
  readonly claim: string;
  readonly agent: Did;
  /** The author's timestamp, integer Unix ms. It orders concurrent claims and never determines expiry. */
  readonly writtenAt: number;
  readonly about: readonly string[];
  /** The claim's duration. Each member counts it on its own clock; the author starts counting before sending. */
  readonly forMs: number;
}

export type ClaimInput =
  /** A claim was announced, by this agent or another. */
  | (MachineInput & ClaimFacts & { readonly type: 'claim-heard' })
  | (MachineInput & {
      readonly type: 'release-heard';
      readonly agent: Did;
      readonly claim: string;
      readonly about: readonly string[];
    })
  | (MachineInput & {
      readonly type: 'consent-heard';
      readonly witness: Did;
      readonly claim: string;
      readonly about: readonly string[];
    })
  /** Releases this agent's claim, because the work is done or no majority was reached in time. */
  | (MachineInput & { readonly type: 'let-go'; readonly claim: string; readonly about: readonly string[] });

export type ClaimEffect =
  | {
      readonly type: 'send-consent';
      readonly to: Did;
      readonly claim: string;
      readonly about: readonly string[];
    }
  | { readonly type: 'post-release'; readonly claim: string; readonly about: readonly string[] }
  /** This agent holds the items exclusively until `untilMs` on its local clock. */
  | {
      readonly type: 'hold';
      readonly claim: string;
      readonly about: readonly string[];
      readonly untilMs: number;
    }
  | { readonly type: 'yield'; readonly claim: string; readonly about: readonly string[] }
  | Ignored;

export interface ClaimInit {
  readonly self: Did;
  /** Returns the witnesses whose consent a claim needs. All members of a job use the same list. */
  readonly witnesses: () => readonly Did[];
  /** Whether an item still needs work. Witnesses do not consent to claims on finished items. */
  readonly isOpen?: (about: string) => boolean;
}

export interface ClaimMachine extends Machine<ClaimInput, ClaimEffect> {
  /** Whether this agent holds the claim on `about` at `nowMs`. */
  isHeld(about: string, nowMs: number): boolean;
}

/** Upper bound on a claim's duration, whatever it requests. Equal to the duration of an announced intention. */
export const claimMsMax = 30_000;
/** Most items, and most released claims, that are tracked. */
const rememberedMax = 4_096;

/** Maximum witnesses per job: enough to tolerate failures, and few enough to contact cheaply. */
const witnessesMax = 9;

/**
 * Chooses a job's witnesses: the first capable members by DID. The requester is added if that makes the number odd,
 * which gives the best fault tolerance for the quorum size.
 */
export function chooseWitnesses(able: readonly Did[], asker: Did): readonly Did[] {
  const first = [...new Set(able)].sort(compareText).slice(0, witnessesMax);
  return first.length === 0 || first.length % 2 === 1 ? first : [...first, asker];
}

interface ReceivedClaim {
  readonly claim: string;
  readonly agent: Did;
  readonly writtenAt: number;
  readonly endMs: number;
}

interface ClaimedItem {
  readonly heard: Map<string, ReceivedClaim>;
  /** The claim that this witness consented to. */
  promised: ReceivedClaim | undefined;
  own: { readonly heard: ReceivedClaim; readonly consents: Set<Did>; isHeld: boolean } | undefined;
}

export function createClaims({ self, witnesses, isOpen = () => true }: ClaimInit): ClaimMachine {
  const things = new Map<string, ClaimedItem>();
  /** Released (claim, item) pairs. A release may arrive before its claim. */
  const released = new BoundedSet<string>(rememberedMax);

  function step(input: ClaimInput): readonly ClaimEffect[] {
    switch (input.type) {
      case 'claim-heard':
        return receiveClaim(input);
      case 'release-heard':
        return receiveRelease(input);
      case 'consent-heard':
        return receiveConsent(input);
      case 'let-go':
        return letGo(input);
    }
  }

  function receiveClaim(input: Extract<ClaimInput, { type: 'claim-heard' }>): readonly ClaimEffect[] {
    const { claim, agent, writtenAt, atMs } = input;
    const heard = { claim, agent, writtenAt, endMs: atMs + Math.min(input.forMs, claimMsMax) };
    const effects: ClaimEffect[] = [];
    for (const about of input.about) {
      const thing = itemOf(about);
      if (thing.heard.has(claim) || released.has(`${claim} ${about}`)) continue;
      expire(thing, atMs);
      thing.heard.set(claim, heard);
      if (agent === self) thing.own ??= { heard, consents: new Set(), isHeld: false };
      effects.push(...preferBest(about, thing, atMs), ...consent(about, thing, atMs));
    }
    return effects.length === 0 ? ignore('nothing-new') : merge(effects);
  }

  function receiveRelease(input: Extract<ClaimInput, { type: 'release-heard' }>): readonly ClaimEffect[] {
    const effects: ClaimEffect[] = [];
    for (const about of input.about) {
      const thing = itemOf(about);
      const known = thing.heard.get(input.claim);
      // Only a claim's author can release the claim.
      if (known !== undefined && known.agent !== input.agent) continue;
      remember(`${input.claim} ${about}`);
      effects.push(...drop(about, thing, input));
    }
    return effects.length === 0 ? ignore('nothing-new') : merge(effects);
  }

  function receiveConsent(input: Extract<ClaimInput, { type: 'consent-heard' }>): readonly ClaimEffect[] {
    const { witness, claim, atMs } = input;
    if (!witnesses().includes(witness)) return ignore('not-a-witness');
    const effects = input.about.flatMap((about) => {
      const thing = things.get(about);
      if (thing?.own?.heard.claim !== claim || thing.own.heard.endMs <= atMs) return [];
      thing.own.consents.add(witness);
      return hold(about, thing);
    });
    return effects.length === 0 ? ignore('no-majority-yet') : merge(effects);
  }

  function letGo(input: Extract<ClaimInput, { type: 'let-go' }>): readonly ClaimEffect[] {
    const effects = input.about.flatMap((about) => {
      const thing = things.get(about);
      return thing?.own?.heard.claim === input.claim ? yieldOwn(about, thing, input.atMs) : [];
    });
    return effects.length === 0 ? ignore('not-claimed') : merge(effects);
  }

  /** Resolves concurrent claims in favour of the best one. A claim that is already held is never taken away. */
  function preferBest(about: string, thing: ClaimedItem, nowMs: number): readonly ClaimEffect[] {
    if (thing.own === undefined || thing.own.isHeld || bestOf(thing)?.agent === self) return [];
    return yieldOwn(about, thing, nowMs);
  }

  function yieldOwn(about: string, thing: ClaimedItem, atMs: number): readonly ClaimEffect[] {
    const { claim } = thing.own!.heard;
    remember(`${claim} ${about}`);
    const next = drop(about, thing, { claim, atMs });
    return [
      { type: 'yield', claim, about: [about] },
      { type: 'post-release', claim, about: [about] },
      ...next,
    ];
  }

  function drop(
    about: string,
    thing: ClaimedItem,
    { claim, atMs }: { readonly claim: string; readonly atMs: number },
  ): readonly ClaimEffect[] {
    thing.heard.delete(claim);
    if (thing.own?.heard.claim === claim) thing.own = undefined;
    if (thing.promised?.claim === claim) thing.promised = undefined;
    return consent(about, thing, atMs);
  }

  /** As a witness, consents to one claim at a time, until that claim expires or is released. */
  function consent(about: string, thing: ClaimedItem, nowMs: number): readonly ClaimEffect[] {
    if (!witnesses().includes(self)) return [];
    if (thing.promised !== undefined && thing.promised.endMs > nowMs) return [];
    thing.promised = undefined;
    expire(thing, nowMs);
    const best = bestOf(thing);
    if (best === undefined || !isOpen(about)) return [];
    thing.promised = best;
    if (best.agent !== self) {
      return [{ type: 'send-consent', to: best.agent, claim: best.claim, about: [about] }];
    }
    thing.own?.consents.add(self);
    return hold(about, thing);
  }

  function hold(about: string, thing: ClaimedItem): readonly ClaimEffect[] {
    const { own } = thing;
    if (own === undefined || own.isHeld || own.consents.size * 2 <= witnesses().length) return [];
    own.isHeld = true;
    return [{ type: 'hold', claim: own.heard.claim, about: [about], untilMs: own.heard.endMs }];
  }

  function expire(thing: ClaimedItem, nowMs: number): void {
    for (const [claim, heard] of thing.heard) if (heard.endMs <= nowMs) thing.heard.delete(claim);
    if (thing.own !== undefined && thing.own.heard.endMs <= nowMs) thing.own = undefined;
  }

  function bestOf(thing: ClaimedItem): ReceivedClaim | undefined {
    return [...thing.heard.values()].sort(compareClaims)[0];
  }

  function itemOf(about: string): ClaimedItem {
    const known = things.get(about) ?? { heard: new Map(), promised: undefined, own: undefined };
    things.set(about, known);
    if (things.size > rememberedMax) forgetOne();
    return known;
  }

  /** Evicts the oldest item that has no claim or promise. */
  function forgetOne(): void {
    for (const [about, thing] of things) {
      if (thing.promised === undefined && thing.own === undefined) return void things.delete(about);
    }
  }

  function remember(claim: string): void {
    released.add(claim);
  }

  return {
    step,
    isHeld(about, nowMs) {
      const own = things.get(about)?.own;
      return own?.isHeld === true && own.heard.endMs > nowMs;
    },
  };
}

function compareClaims(a: ReceivedClaim, b: ReceivedClaim): number {
  return a.writtenAt - b.writtenAt || compareText(a.agent, b.agent) || compareText(a.claim, b.claim);
}

/** Join effects of one type about one claim, to send fewer messages. */
function merge(effects: readonly ClaimEffect[]): readonly ClaimEffect[] {
  const merged = new Map<string, ClaimEffect>();
  for (const effect of effects) {
    if (effect.type === 'ignored') continue;
    const key = `${effect.type} ${effect.claim}`;
    const known = merged.get(key);
    const about = [...(known !== undefined && 'about' in known ? known.about : []), ...effect.about];
    merged.set(key, { ...effect, about });
  }
  return [...merged.values()];
}
