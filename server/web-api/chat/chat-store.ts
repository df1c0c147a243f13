/**
 * One person's conversations on the node's disk. An answer from a private folder is not stored here. It is composed from
 * its job whenever it is shown, so it disappears when that job is erased.
 */

import { describeActivity } from '../../../apps/jobs/job/index.ts';
import type { Agent, AgentStore } from '../../../client/connection/index.ts';
import type { MeshPeer } from '../../../node/runtime/mesh-peer.ts';
import type { SpaceId } from '../../../protocol/brand.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { judgeJob } from '../../../protocol/job/job-over.ts';
import { compareEntries, viewJob } from '../../../protocol/job/job-view.ts';
import { listCurrent } from '../../../protocol/job/roles.ts';
import type { JsonObject } from '../../../protocol/json.ts';
import { longReferenceOf, unpackLong } from '../../../protocol/long-content/index.ts';
import type { Envelope } from '../../../protocol/messages.ts';
import type { ChatHead, ChatTurn } from '../browser/chat-types.ts';
import { describeAnswer, type KeptAnswer } from './describe-answer.ts';
import { findQuoted } from './find-quoted.ts';

export interface KeptTurn extends ChatTurn {
  readonly answer?: KeptAnswer | undefined;
  /** For private passages that no LLM may read: the reason, which their job does not record. */
  readonly reasons?: readonly string[] | undefined;
  /** The verdict on a private answer. The verdict also rests on the offers, which the job does not record. */
  readonly verdict?: Pick<KeptAnswer, 'outcome' | 'lacks'> | undefined;
}

const heads = 'chats-1';
const turnsOf = (chat: string) => `chat-1/${chat}`;

export function openChatStore(store: AgentStore) {
  const load = <Row>(bucket: string) =>
    store.keys(bucket).map((key): Row => JSON.parse(store.load(bucket, key)!));
  const known = new Map(load<ChatHead>(heads).map((head) => [head.id, head]));
  return {
    /** The pinned ones first, and then the latest. */
    list: () =>
      [...known.values()].sort(
        (a, b) => Number(b.isPinned === true) - Number(a.isPinned === true) || b.at - a.at,
      ),
    /** @throws AmpError AMP-2502 */
    find(id: string): ChatHead {
      const head = known.get(id);
      if (head === undefined) {
        throw new AmpError('AMP-2502', 'You have no such conversation. It may have been deleted.');
      }
      return head;
    },
    put(head: ChatHead): void {
      store.save(heads, head.id, JSON.stringify(head));
      known.set(head.id, head);
    },
    /** The oldest first, because their ids sort by time. */
    listTurns: (chat: string) => load<KeptTurn>(turnsOf(chat)),
    putTurn(chat: string, turn: KeptTurn): void {
      const row = turn.isPrivate
        ? { ...turn, steps: [], replies: undefined, draft: undefined, answer: undefined }
        : turn;
      if (known.has(chat)) store.save(turnsOf(chat), turn.id, JSON.stringify(row));
    },
    remove(chat: string): void {
      for (const key of store.keys(turnsOf(chat))) store.save(turnsOf(chat), key, null);
      store.save(heads, chat, null);
      known.delete(chat);
    },
  };
}

/** Gives a stored private turn its answer and steps again, if this node still has its job. */
export async function restoreTurn(peer: MeshPeer, agent: Agent, turn: KeptTurn): Promise<KeptTurn> {
  if (turn.isPrivate !== true || turn.state !== 'done') return turn;
  const unpack = (entry: Envelope) =>
    unpackLong(
      { ...(entry as JsonObject), from: entry.from },
      { fetch: (sha256, from) => agent.blobs.get({ sha256 }, from) },
    );
  const stored = peer.spaces.envelopes(turn.space as SpaceId);
  const entries = (await Promise.all(
    stored.map((envelope) => (longReferenceOf(envelope) ? unpack(envelope) : envelope)),
  )) as Envelope[];
  const view = viewJob(entries.sort(compareEntries));
  if (view.goalId === undefined) return { ...turn, state: 'erased' };
  const { over } = judgeJob(view, { deadlineAtMs: 0 }, Date.now());
  const facts = { ...over!, view, contributions: listCurrent(view), offers: [], names: new Map() };
  // The answer is worth showing without its cards, as when the folder's machine is offline.
  const quoted = await findQuoted(agent, turn, facts).catch(() => []);
  const answer = describeAnswer(peer, facts, quoted);

  const { reasons, verdict = reasons?.length ? ({ outcome: 'partial' } as const) : undefined } = turn;
  return {
    ...turn,
    steps: entries.flatMap((entry) => describeActivity(entry, view) ?? []),
    answer: { ...answer, ...verdict, open: reasons ?? answer.open },
  };
}
