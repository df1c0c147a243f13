/**
 * Job details that are not part of the job's space: which agents received the request, which made offers, and the cost.
 */

import type { Envelope } from '../../protocol/messages.ts';
import { cutText } from '../../protocol/text/cut-text.ts';

export interface Spent {
  readonly calls: number;
  readonly tokens: number;
  readonly cost: number;
}

export interface JobRecord {
  /** The id of the source message, if there is one. A later record with the same id replaces this record. */
  readonly id: string;
  readonly kind: 'heard' | 'asleep' | 'judging' | 'declined' | 'offer' | 'invited' | 'spent';
  readonly at: number;
  readonly agent: string;
  readonly name?: string | undefined;
  /** The agent's offer, or its reason for declining. */
  readonly text?: string | undefined;
  readonly similarity?: number | undefined;
  readonly confidence?: number;
  readonly provides?: readonly string[] | undefined;
  readonly suffices?: boolean;
  readonly spent?: Spent | undefined;
}

const textCharsMax = 500;

/** Extracts a job record from a message sent to the requester. */
export function readJobRecord(message: Envelope): JobRecord | undefined {
  const { id, at, from: agent, name } = message;
  const head = { id, at, agent, name };
  if (message.type === 'capability_match') {
    const { offer = '', confidence, similarity, provides, ext } = message;
    return {
      ...head,
      kind: 'offer',
      text: cutText(typeof offer === 'string' ? offer : JSON.stringify(offer), textCharsMax),
      confidence,
      similarity,
      provides: provides?.map((part) => part.id),
      suffices: ext?.suffices === true,
      spent: readSpent(ext?.spent),
    };
  }
  if (message.type !== 'progress' || typeof message.content !== 'object') return undefined;
  const spent = readSpent(message.content.spent ?? message.content.spentSoFar);
  // Usage reports for one budget grant are cumulative, so each replaces the previous one.
  if (spent !== undefined) {
    return { ...head, id: `spent ${agent} ${message.parent ?? id}`, kind: 'spent', spent };
  }
  const judging = message.content.judging as Record<string, unknown> | null | undefined;
  if (typeof judging?.forMs !== 'number') return undefined;
  if (judging.forMs > 0) return { ...head, id: `judging ${agent}`, kind: 'judging' };
  const text = typeof judging.trouble === 'string' ? cutText(judging.trouble, textCharsMax) : undefined;
  return { ...head, kind: 'declined', text, spent: readSpent(judging.spent) };
}

function readSpent(said: unknown): Spent | undefined {
  if (typeof said !== 'object' || said === null) return undefined;
  const amount = (value: unknown) => (typeof value === 'number' && value >= 0 && value < 1e15 ? value : 0);
  const { calls, tokens, cost } = said as Record<string, unknown>;
  return { calls: amount(calls), tokens: amount(tokens), cost: amount(cost) };
}

export function sumSpent(all: readonly (Spent | undefined)[]): Spent {
  const sum = (kind: keyof Spent) => all.reduce((total, spent) => total + (spent?.[kind] ?? 0), 0);
  return { calls: sum('calls'), tokens: sum('tokens'), cost: sum('cost') };
}
