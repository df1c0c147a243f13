/** Replaces an agent's claim of a subject and predicate by its next one. `python/ampmesh/graph/own_claims.py` does the same. */

import { type ErrorName, isErrorNamed } from '../../../protocol/errors.ts';
import { fieldsOf } from '../../../protocol/fields-of.ts';
import { retractsMax } from '../../../protocol/message-types/graph.ts';
import { toCanonicalJson } from '../../../protocol/signing/canonical.ts';
import { type Agent, makeId, unlessAborted } from '../../connection/index.ts';
import { type Claim, type Known, type Memory, openMemory, ownEntriesOf } from '../../graph/index.ts';
import type { NoteActivity } from '../agent/activity.ts';
import { claimStatuses } from './graph-types.ts';

export const space = 'commons';
/** The other types belong to jobs and the answer cache. */
export const types = ['fact', 'hypothesis'];
export const standingStatuses = claimStatuses.filter((status) => status !== 'retracted');
/** The most claims that a node returns at once. */
export const pageClaimsMax = 1_000;

export interface Topic {
  readonly subject: string;
  readonly predicate: string;
}

export interface Statement extends Topic {
  readonly text: string;
  readonly value: unknown;
  readonly expiresInMs: number | undefined;
  readonly chain?: string;
}

export interface Replacement {
  /** An own claim that makes a new one needless. */
  readonly same: Known | undefined;
  readonly endsClaims: Known['body']['endsClaims'];
}

/** Gets the agent's standing claims of the topic, and the subset that a repeat may keep. */
export type PlanReplacement = (own: readonly Known[], repeatable: readonly Known[]) => Promise<Replacement>;

/** Between two repeats that leave their time, so that a gauge does not write each reading. */
const repeatMs = 60_000;

/** By claim, when it was repeated within that time. The oldest comes first. */
const recentRepeats = new WeakMap<Agent, Map<string, number>>();
const identities = new WeakMap<Agent, string | undefined>();
/** By topic, the last write that is still running. */
const runningWrites = new WeakMap<Agent, Map<string, Promise<unknown>>>();

/** If a claim has no room for its chain, the chain ends here. */
export async function writeClaim(
  memory: Memory,
  claim: Claim,
  retracts: readonly string[] = [],
): Promise<string> {
  try {
    return await memory.claim(claim, retracts);
  } catch (error) {
    const { chain, ...rest } = claim;
    if (chain === undefined || !isErrorNamed(error, 'bad-edit')) throw error;
    return memory.claim(rest, retracts);
  }
}

/** Whether this agent, or another of its instances, has made the claim. */
export async function isOwnClaim(
  agent: Agent,
  signal: AbortSignal,
  { author, identity }: Known,
): Promise<boolean> {
  if (author === agent.did || identity === undefined) return author === agent.did;

  // An agent can get its identity while it runs, so ask again as long as none is known.
  if (identities.get(agent) === undefined) {
    identities.set(agent, (await unlessAborted(agent.listAgents([agent.did]), signal))[0]?.identity);
  }
  return identities.get(agent) === identity;
}

export class OwnClaims {
  readonly #agent: Agent;
  readonly #signal: AbortSignal;
  readonly #note: NoteActivity;
  readonly #memory: Memory;

  constructor(agent: Agent, signal: AbortSignal, note: NoteActivity) {
    this.#agent = agent;
    this.#signal = signal;
    this.#note = note;
    this.#memory = openMemory(agent, space);
  }

  /** Resolves with the id of the claim that stands afterwards. Writes of one topic run in the order of their calls. */
  replace(statement: Statement, plan: PlanReplacement): Promise<string> {
    const running = runningWrites.get(this.#agent) ?? new Map<string, Promise<unknown>>();
    runningWrites.set(this.#agent, running);

    const name = JSON.stringify([statement.subject, statement.predicate]);
    const written = Promise.allSettled([running.get(name)])
      .then(() => this.#write(name, statement, plan))
      .finally(() => running.get(name) === written && running.delete(name));
    running.set(name, written);
    return written;
  }

  /** Call it after retracting or erasing a claim, which the agent's next node may still show. */
  noteEnded(id: string): void {
    ownEntriesOf(this.#agent).remember(`ended ${id}`, '');
  }

  async #write(name: string, statement: Statement, plan: PlanReplacement): Promise<string> {
    const { expiresInMs, ...content } = statement;
    const entries = ownEntriesOf(this.#agent);
    const { listed, isResent } = await this.#listWithLast(statement, entries.recall(`claim ${name}`));
    const standingClaims = listed.filter(({ id }) => !this.#isEnded(id));
    for (const known of listed) if (!standingClaims.includes(known)) await this.#retract(known.id);

    // Checkers may have attested the first version of a resent claim, and do not get its id again.
    const repeatable = isResent ? [] : standingClaims.filter((known) => isRepeat(known, statement));
    const { same, endsClaims } = await plan(standingClaims, repeatable);
    const claim = {
      id: makeId(),
      type: 'fact',
      ...content,
      ...(endsClaims && { endsClaims }),
      ...(expiresInMs !== undefined && { expiresAt: Date.now() + expiresInMs }),
    } as const;

    const retracts = same === undefined ? standingClaims.slice(0, retractsMax).map((known) => known.id) : [];
    const id = same?.id ?? (await writeClaim(this.#memory, claim, retracts));
    if (same === undefined) entries.remember(`claim ${name}`, JSON.stringify({ id, claim }));
    else if (endsClaims !== undefined) await this.#noteRepeat(same);
    this.#note(`${same ? 'has already claimed' : 'claims'} …${id.slice(-6)}`, { isDetail: !same });

    for (const known of standingClaims) {
      if (known.id !== id) await this.#retract(known.id, retracts.includes(known.id));
    }
    return id;
  }

  /** A rival that this node has not seen yet may have ended the claim, so a repeated report leaves its time. */
  async #noteRepeat({ id, provenance }: Known): Promise<void> {
    const repeats = recentRepeats.get(this.#agent) ?? new Map<string, number>();
    recentRepeats.set(this.#agent, repeats);
    const dueFromMs = Date.now() - repeatMs;
    for (const [earlier, atMs] of repeats) {
      if (atMs > dueFromMs) break;
      repeats.delete(earlier);
    }
    if (repeats.has(id) || (provenance.at ?? 0) > dueFromMs) return;

    await this.#memory.attest(id, 'support');
    repeats.set(id, Date.now());
  }

  /** After a move, the node may lack the agent's last claim, and can replace only what it has. */
  async #listWithLast(topic: Topic, remembered: string | undefined) {
    const listed = await this.#list(topic);
    const last: { id: string; claim: Claim } | undefined = remembered && JSON.parse(remembered);
    if (last === undefined || listed.some(({ id }) => id === last.id)) return { listed, isResent: false };

    const isResent = await this.#resend(last.id, last.claim);
    return { listed: await this.#list(topic), isResent };
  }

  /** Returns whether the node did lack the claim. */
  async #resend(id: string, claim: Claim): Promise<boolean> {
    // A hosted agent gets a new author DID when it moves to another node, so its earlier writes are no longer
    // its own.
    const isOwn = id.startsWith(`${this.#agent.did}/`);
    if (!isOwn || this.#isEnded(id) || (claim.expiresAt ?? Infinity) <= Date.now()) return false;
    if ((await this.#query({ ids: [id] })).claims.length > 0) return false;

    // The node refuses the id if somebody has erased the claim.
    await writeClaim(this.#memory, claim).catch(ignoreError('bad-claim'));
    return true;
  }

  async #list({ subject, predicate }: Topic): Promise<Known[]> {
    const filter = { types, subject, predicate, statuses: standingStatuses };
    const own: Known[] = [];

    for (let cursor = {}; ;) {
      const { claims, isCut } = await this.#query({ ...filter, ...cursor });
      for (const known of claims) if (await isOwnClaim(this.#agent, this.#signal, known)) own.push(known);
      if (!isCut || claims.length === 0) return own;
      cursor = { after: claims.at(-1)!.id };
    }
  }

  async #query(filter: object): Promise<{ claims: Known[]; isCut: boolean }> {
    const asked = { type: 'query', what: 'graph', filter: { space, ...filter }, limit: pageClaimsMax };
    const { items, explain } = await unlessAborted(this.#agent.askNode(asked), this.#signal);
    return { claims: items as Known[], isCut: fieldsOf(explain).isCut === true };
  }

  async #retract(id: string, isWritten = false): Promise<void> {
    // The claim may have expired, or the agent may have moved, since it was listed.
    if (!isWritten) await this.#memory.retract(id).catch(ignoreError('unknown-entity'));
    this.noteEnded(id);
    this.#note(`retracts its earlier claim …${id.slice(-6)}`);
  }

  #isEnded(id: string): boolean {
    return ownEntriesOf(this.#agent).has(`ended ${id}`);
  }
}

function isRepeat({ body, expiresAt }: Known, { value, expiresInMs }: Statement): boolean {
  const areLasting = expiresAt === undefined && expiresInMs === undefined;
  return areLasting && toCanonicalJson(body.value ?? null) === toCanonicalJson(value);
}

function ignoreError(name: ErrorName): (error: unknown) => void {
  return (error) => {
    if (!isErrorNamed(error, name)) throw error;
  };
}
