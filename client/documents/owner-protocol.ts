/** One search at one owner: a `question` whose content has the field `amp/1/search`, and its `answer`. */
import * as z from 'zod';
import type { Did } from '../../protocol/brand.ts';
import { expressMark } from '../../protocol/own-marks.ts';
import { type Agent, makeId, reasonOf, sendOrReport, waitFor } from '../connection/index.ts';
import { linkGraphSchema } from './link-graph.ts';
import {
  type DocumentSource,
  excerptSchema,
  mayUseDocuments,
  namesSchema,
  passagesMax,
  queryCharsMax,
} from './passage.ts';
import { filterSchema } from './search-filter.ts';

const mark = 'amp/1/search';
/** Searches that an owner has accepted and not yet answered. */
const waitingMax = 64;
/** No requester waits longer for a reply, so the mailbox need not store it longer. */
const replyTtlMs = 60_000;

/** Owners of release 0.3.0 read only `text` and `limit`. */
const requestSchema = filterSchema.extend({
  text: z.string().max(queryCharsMax),
  limit: z.int().min(1).max(passagesMax),
  names: namesSchema.optional(),
  /** Asks for the link graph around `text` instead of passages. */
  wantsLinks: z.boolean().optional(),
});
export type OwnerRequest = z.infer<typeof requestSchema>;
const replySchema = z.object({
  name: z.string().max(64),
  passages: z.array(excerptSchema).max(passagesMax),
  /** The score of the best passage. An owner that shares answers only sends it too. */
  score: z.number().min(0).max(1),
  /** Includes `pendingCount`, which requesters of release 0.3.0 do not know. */
  unreadCount: z.int().min(0).optional(),
  pendingCount: z.int().min(0).optional(),
  /** Whether the owner has an audience. Owners of release 0.3.0 do not say. */
  isRestricted: z.boolean().optional(),
  links: linkGraphSchema.optional(),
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
    return answerRequest(source, requestSchema.parse(request));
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

/** The reply to a request whose sender may use the documents. */
export async function answerRequest(
  source: DocumentSource,
  request: OwnerRequest,
): Promise<Omit<OwnerReply, 'name'>> {
  const { text, wantsLinks, ...init } = request;
  const isRestricted = source.audience !== undefined;
  if (source.share === 'answers') {
    // An exact score would reveal, word by word, what a document contains. Filters would reveal names and dates.
    const [best] = wantsLinks ? [] : await source.search(text, { limit: 1 });
    return { passages: [], score: Math.round((best?.score ?? 0) * 10) / 10, isWithheld: true, isRestricted };
  }
  const pendingCount = source.pendingCount?.() ?? 0;
  const state = { isRestricted, pendingCount, unreadCount: (source.unreadCount?.() ?? 0) + pendingCount };
  if (wantsLinks) return { passages: [], score: 0, links: source.links?.(text, init.limit), ...state };
  const passages = [...(await source.search(text, init))];
  return { passages, score: passages[0]?.score ?? 0, ...state };
}

/** The owner's reply, or the reason why there is none. */
export async function searchOwner(
  agent: Agent,
  owner: Did,
  request: OwnerRequest,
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
