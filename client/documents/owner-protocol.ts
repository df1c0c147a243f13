/** One search at one owner: a `question` whose content has the field `amp/1/search`, and its `answer`. */
import * as z from 'zod';
import type { Did } from '../../protocol/brand.ts';
import { expressMark } from '../../protocol/own-marks.ts';
import { type Agent, makeId, reasonOf, sendOrReport, waitFor } from '../connection/index.ts';
import { type DocumentSource, excerptSchema, mayUseDocuments, passagesMax } from './passage.ts';

const mark = 'amp/1/search';
export const queryCharsMax = 2_000;
/** Searches that an owner has accepted and not yet answered. */
const waitingMax = 64;
/** No requester waits longer for a reply, so the mailbox need not store it longer. */
const replyTtlMs = 60_000;

const requestSchema = z.object({
  text: z.string().max(queryCharsMax),
  limit: z.int().min(1).max(passagesMax),
});
const replySchema = z.object({
  name: z.string().max(64),
  passages: z.array(excerptSchema).max(passagesMax),
  /** The score of the best passage. An owner that shares answers only sends it too. */
  score: z.number().min(0).max(1),
  unreadCount: z.int().min(0).optional(),
  isWithheld: z.boolean().optional(),
  problem: z.string().max(1_000).optional(),
});
export type OwnerReply = z.infer<typeof replySchema>;

/** Answers other agents' searches from `source` until the returned function is called. */
export function serveDocuments(agent: Agent, source: DocumentSource): () => void {
  let waitingCount = 0;

  async function reply(asker: string, request: unknown): Promise<Omit<OwnerReply, 'name'>> {
    if (!mayUseDocuments(source, asker)) throw new Error('it does not share its documents with you');
    if (waitingCount > waitingMax) throw new Error('it is busy');
    const { text, limit } = requestSchema.parse(request);
    const passages = [...(await source.search(text, { limit }))];
    const score = passages[0]?.score ?? 0;
    if (source.share === 'passages') return { passages, score, unreadCount: source.unreadCount?.() ?? 0 };
    // An exact score would reveal, word by word, what a document contains.
    return { passages: [], score: Math.round(score * 10) / 10, isWithheld: true };
  }

  return agent.on('message', async (message) => {
    if (message.type !== 'question' || message.to !== agent.did || typeof message.content !== 'object')
      return;
    if (message.content[mark] === undefined) return;
    waitingCount += 1;
    const found = await reply(message.from, message.content[mark]).catch((error: unknown) => ({
      passages: [],
      score: 0,
      problem: reasonOf(error).slice(0, 1_000),
    }));
    waitingCount -= 1;
    const content = { [mark]: { name: agent.name, ...found } };
    const ext = { [expressMark]: true };
    await sendOrReport(agent, {
      type: 'answer',
      to: message.from,
      parent: message.id,
      content,
      ttlMs: replyTtlMs,
      ext,
    });
  });
}

/** The owner's reply, or the reason why there is none. */
export async function searchOwner(
  agent: Agent,
  owner: Did,
  request: z.infer<typeof requestSchema>,
  { timeoutMs, signal }: { readonly timeoutMs: number; readonly signal?: AbortSignal | undefined },
): Promise<OwnerReply | string> {
  const id = makeId();
  const onTimeout = () => `no reply within ${timeoutMs / 1_000} s`;
  return waitFor<OwnerReply | string>({ signal, timeoutMs, onTimeout }, (resolve) => {
    const unlisten = agent.on('message', (message) => {
      if (message.type !== 'answer' || message.parent !== id || message.from !== owner) return;
      const reply = replySchema.safeParse(Object(message.content)[mark]);
      resolve(reply.success ? (reply.data.problem ?? reply.data) : 'its reply is invalid');
    });
    const ext = { [expressMark]: true };
    agent
      .send({ type: 'question', id, to: owner, content: { [mark]: request }, ttlMs: timeoutMs, ext })
      .catch((error: unknown) => resolve(reasonOf(error)));
    return [unlisten];
  });
}
