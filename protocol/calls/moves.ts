/**
 * The wire form of moves. Work waits in its worker's queue, and moves only to an idle replica: the worker asks replicas
 * for a vacancy, refuses the work as `moved`, and its sender sends it again. `python/ampmesh/protocol/moves.py` is the same.
 */

import { sha256 } from '@noble/hashes/sha2.js';
import * as z from 'zod';
import { toHex, utf8 } from '../bytes.ts';
import * as f from '../message-fields.ts';

/** Where work may move: to `any` replica of its skill, or only to other `instances` of the agent that has it. */
export type MoveScope = 'any' | 'instances';

/** How often one piece of work may move. After that, it stays where it is. */
export const movesMax = 8;

/** Followed by a skill's name: asks a replica whether it has a free place. */
export const vacancySkill = 'amp:vacancy/';
/** A skill's guarantee that it answers calls of `vacancySkill`. A brief search keeps only guarantees with this prefix. */
export const vacancyGuarantee = 'amp/bids-vacancy';
/** Stands for a skill's name, for the tasks of an agent without skills. */
export const tasksName = 'amp:tasks';

export const vacancyRequest = z.object({
  /** The work that waits. With 0, the worker returns an offer that it did not use. */
  count: z.int().min(0),
  /** The wait of the oldest work. */
  waitedMs: z.number(),
  /** See {@link digestTerms}. */
  terms: z.string().optional(),
});

export const vacancyReply = z.object({
  /** The free places that it offers. */
  count: z.int().min(0),
  /** The work that waits in its own queue. */
  queuedCount: z.int().min(0),
  /** The usual duration of the skill there, or 0. */
  usualMs: z.number(),
});
export type VacancyReply = z.infer<typeof vacancyReply>;

/** The `value` of a reply with the error `moved`. */
export const movedValue = z.object({ to: f.did });

/** In the `ext` of an award: its {@link MoveScope}. */
export const movableMark = 'amp/movable';
/** In the `ext` of a `decline`: why the task has not started, as a call's kind of error. */
export const refusalMark = 'amp/refusal';
export const taskRefusal = z.object({ kind: f.name, to: f.did.optional() });

export function readMoveScope(mark: unknown): MoveScope | undefined {
  return mark === 'any' || mark === 'instances' ? mark : undefined;
}

/**
 * Returns the id of a call, which also says whether the call may move. Workers read that from the leading zeros.
 * The `~` keeps other clients' ids from being taken for a mark.
 */
export function writeCallId(session: string, number: number, scope: MoveScope | undefined): string {
  const mark = scope === undefined ? '' : { any: '0', instances: '00' }[scope];
  return `${session}~.${mark}${number}`;
}

/** Returns the scope that {@link writeCallId} has put into an id. It is `undefined` if the call must stay. */
export function readCallScope(id: string): MoveScope | undefined {
  const mark = /~\.(00?)(?:0|[1-9]\d*)$/.exec(id)?.[1];
  if (mark === undefined) return undefined;
  return mark === '0' ? 'any' : 'instances';
}

export interface SkillTerms {
  readonly audience?: readonly string[] | undefined;
  readonly llm: string;
  /** A JSON Schema, unless the skill takes text. */
  readonly input?: { readonly properties?: object; readonly required?: readonly string[] } | undefined;
}

/**
 * Only replicas with the same digest exchange work, because a refusal would cost a call its position. Of the input, only
 * the names of the fields count, because zod and pydantic write the same type differently.
 */
export function digestTerms({ audience, llm, input }: SkillTerms): string {
  const fields = Object.keys(input?.properties ?? {}).sort();
  const terms = [audience?.toSorted() ?? null, llm, fields, input?.required?.toSorted() ?? []];
  return toHex(sha256(utf8(JSON.stringify(terms)))).slice(0, 16);
}
