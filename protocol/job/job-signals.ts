/**
 * Parses a job's coordination signals, which are `progress` entries of its space: intentions, blockers, confirmations and
 * abandoned items. Also parses the requester's team settings.
 */

import type { Did } from '../brand.ts';
import type { Envelope, EnvelopeOf } from '../messages.ts';
import { cutText } from '../text/cut-text.ts';
import { type JobMessage, readJobMessage } from './messages.ts';

/** A member's announcement that it is working on something, valid until a given time. */
export interface Intention {
  readonly id: string;
  readonly agent: Did;
  readonly at: number;
  /** The items being worked on: requirement ids, a concern's id, or `coordinate`. */
  readonly about: readonly string[];
  /** Integer Unix ms; advisory, judged by the reader's clock. */
  readonly untilMs: number;
}

/** A member cannot start its part until other parts exist. Its latest note counts. */
export interface Blocked {
  readonly agent: Did;
  readonly about: readonly string[];
  readonly on: readonly string[];
}

/** The coordinator's statement that these requirements will stay unmet. */
export interface Closing {
  readonly id: string;
  readonly author: Did;
  readonly at: number;
  readonly missing: readonly string[];
  readonly concerns: readonly string[];
}

/** A member's notice that it has abandoned its part, with the reason. */
export interface GaveUp {
  readonly agent: Did;
  readonly name: string | undefined;
  /** Ids of requirements and concerns. */
  readonly about: readonly string[];
  readonly reason: string;
  /** True if the member gave up because the requester's budget was used up. */
  readonly isOutOfBudget: boolean;
  /** True if the requester posted this on behalf of an agent outside the space. */
  readonly isHired: boolean;
}

/** An author's confirmation that its contribution is still valid after its inputs were revised. */
export interface Confirmation {
  readonly author: Did;
  readonly contribution: string;
  /** The revisions that the author has taken into account. */
  readonly on: readonly string[];
}

/** The team settings in the `context.team` of the requester's goal. */
export interface TeamFacts {
  /** The witnesses of claims, fixed by the first goal entry. */
  readonly witnesses: readonly Did[];
  /** For each requirement id, the agents that offered to meet the requirement. */
  readonly providers: ReadonlyMap<string, readonly Did[]>;
  /** If true, a contribution counts as reviewed only after a member has judged its content, not just its form. */
  readonly isReviewRequired: boolean;
  /** If true, members must get a budget grant from the requester before each LLM call. */
  readonly isBudgeted: boolean;
  /** The request was private or for named agents, so the team's record must not reveal it. */
  readonly isUnlisted?: true;
}

/** Longest duration of an intention before it must be renewed. */
export const intentionMsMax = 30_000;
/** The maximum number of ids in one list of a note. */
const namesMax = 64;
const reasonLengthMax = 500;

/** Lists the intentions. `forMs` counts from the entry's timestamp, and so tolerates a delayed sender. */
export function listIntentions(ordered: readonly Envelope[]): readonly Intention[] {
  return ordered
    .map((entry) => readIntentions.get(entry) ?? readIntention(entry))
    .filter((intention) => intention !== undefined);
}

/** Caches parsed intentions. They make up most entries of a long job, and each new entry recomputes the view. */
const readIntentions = new WeakMap<Envelope, Intention>();

function readIntention(entry: Envelope): Intention | undefined {
  const { intention } = readJobMessage(entry);
  const endMs = intention?.forMs === undefined ? intention?.untilMs : entry.at + intention.forMs;
  if (intention === undefined || endMs === undefined) return undefined;
  const untilMs = Math.min(endMs, entry.at + intentionMsMax);
  const read = {
    id: entry.id,
    agent: entry.from as Did,
    at: entry.at,
    about: namesIn(intention.about),
    untilMs,
  };
  readIntentions.set(entry, read);
  return read;
}

/** Lists the latest `blocked` note of each member. An empty `on` withdraws the note. */
export function listBlocked(ordered: readonly Envelope[]): readonly Blocked[] {
  const latest = new Map<string, Blocked>();
  for (const [entry, { about, on }] of notesOf(ordered, 'blocked')) {
    const signal = { agent: entry.from as Did, about: namesIn(about), on: namesIn(on) };
    latest.set(`${signal.agent} ${signal.about.join(' ')}`, signal);
  }
  return [...latest.values()].filter((blocker) => blocker.on.length > 0);
}

export function listClosings(ordered: readonly Envelope[]): readonly Closing[] {
  return notesOf(ordered, 'closing').map(([{ id, from, at }, { missing, concerns }]) => ({
    id,
    author: from as Did,
    at,
    missing: namesIn(missing),
    concerns: namesIn(concerns),
  }));
}

/** Lists the `gaveUp` notes. A member posts one for itself, or the requester for a plain agent. */
export function listGaveUps(ordered: readonly Envelope[], asker: Did | undefined): readonly GaveUp[] {
  return notesOf(ordered, 'gaveUp').map(([entry, { about, reason = '', budget = false }]) => {
    const speaker = speakerOf(entry, asker);
    return {
      ...speaker,
      about: namesIn(about),
      reason: cutText(reason, reasonLengthMax),
      isOutOfBudget: budget,
      isHired: speaker.agent !== entry.from,
    };
  });
}

/**
 * The effective author of an entry: its sender, or the outside agent named in `ext.for: { agent, name }`. Only the
 * requester may post for another agent.
 */
export function speakerOf(
  entry: Envelope,
  asker: Did | undefined,
): { readonly agent: Did; readonly name: string | undefined } {
  const other = entry.from === asker ? (entry.ext?.for as { agent?: unknown; name?: unknown }) : undefined;
  if (typeof other?.agent !== 'string') return { agent: entry.from as Did, name: entry.name };
  return { agent: other.agent as Did, name: typeof other.name === 'string' ? other.name : undefined };
}

export function listConfirmations(ordered: readonly Envelope[]): readonly Confirmation[] {
  return notesOf(ordered, 'confirmed').map(([{ from }, { contribution, on }]) => ({
    author: from as Did,
    contribution,
    on: namesIn(on),
  }));
}

/** Merges the team data from all of the requester's goal messages, oldest first. */
export function readTeamFacts(goals: readonly EnvelopeOf<'broadcast'>[]): TeamFacts {
  const providers = new Map<string, readonly Did[]>();
  for (const goal of goals) {
    for (const [id, dids] of Object.entries((teamOf(goal).providers ?? {}) as Record<string, unknown>)) {
      providers.set(id, [...new Set([...(providers.get(id) ?? []), ...(namesIn(dids) as Did[])])]);
    }
  }
  const first = goals[0];
  return {
    witnesses: first === undefined ? [] : (namesIn(teamOf(first).witnesses) as Did[]),
    providers,
    isReviewRequired: first !== undefined && teamOf(first).review === true,
    isBudgeted: first !== undefined && teamOf(first).budget === true,
    ...(first !== undefined && teamOf(first).unlisted === true && { isUnlisted: true }),
  };
}

function teamOf(goal: EnvelopeOf<'broadcast'>): {
  readonly witnesses?: unknown;
  readonly providers?: unknown;
  readonly review?: unknown;
  readonly budget?: unknown;
  readonly unlisted?: unknown;
} {
  const team = goal.context?.team;
  return typeof team === 'object' && team !== null ? team : {};
}

function notesOf<Kind extends keyof JobMessage>(ordered: readonly Envelope[], kind: Kind) {
  const notes: [Envelope, NonNullable<JobMessage[Kind]>][] = [];
  for (const entry of ordered) {
    const note = readJobMessage(entry)[kind];
    if (note !== undefined) notes.push([entry, note]);
  }
  return notes;
}

function namesIn(value: unknown): readonly string[] {
  const list = Array.isArray(value) ? value : [];
  return list.filter((item): item is string => typeof item === 'string').slice(0, namesMax);
}
