/**
 * Remembers where each conversation runs. A request continues the one whose reply it repeats. Instructions and cache
 * markers are ignored, because they may change with every turn. Only digests are kept.
 */
import { hash } from 'node:crypto';
import { BoundedCache } from '../../protocol/collections/bounded-cache.ts';
import type { Completion, Turn } from '../../protocol/models/apis/index.ts';
import type { InferenceRequest } from './inference-request.ts';

/** A reply takes four to ten keys. */
const keysMax = 250_000;
/** Only the latest account state of a request or a reply is used. */
const statesMax = 16;
/** A shorter text, such as a label, occurs in many conversations. */
const distinctChars = 80;

export const digestOf = (...parts: unknown[]) =>
  hash('sha256', JSON.stringify(parts), 'base64url').slice(0, 22);

export function createConversations<Place>() {
  const places = new BoundedCache<string, Place>(keysMax);

  function findFirst(keys: readonly unknown[]): Place | undefined {
    for (const key of keys) {
      const place = places.peek(digestOf(key));
      if (place !== undefined) return place;
    }
    return undefined;
  }

  return {
    /** Where the request's stored conversation or latest account state comes from. */
    findHolder: ({ storedId, accountState }: InferenceRequest) =>
      findFirst(storedId === undefined ? accountState.slice(-statesMax).reverse() : [storedId]),

    /** Where the previous turn ran. `scope` keeps callers apart. */
    find(scope: unknown, { turns, cacheKey }: InferenceRequest): Place | undefined {
      const end = turns.findLastIndex(({ role }) => role === 'assistant') + 1;
      if (end === 0) return undefined;

      const start = turns.findLastIndex(({ role }, at) => at < end && role !== 'assistant') + 1;
      const reply = turns.slice(start, end);
      const callId = reply.find((turn) => turn.callId !== undefined)?.callId;
      const text = reply.map((turn) => turn.text).join('');
      return findFirst(listKeys(scope, turns.slice(0, start), { callId, text }, cacheKey));
    },

    /** Where the last request with the same prompt cache ran, in any conversation. */
    findByCacheKey: (scope: unknown, { cacheKey }: InferenceRequest) =>
      cacheKey === undefined ? undefined : findFirst([{ scope, cacheKey }]),

    remember(scope: unknown, request: InferenceRequest, completion: Completion, place: Place): void {
      const [call] = completion.calls.values();
      const keys = listKeys(
        scope,
        request.turns,
        { callId: call?.id, text: completion.text },
        request.cacheKey,
      );
      const accepted = request.storedId ?? request.accountState.at(-1);
      const states = new Set([
        completion.accountState[0],
        ...completion.accountState.slice(-statesMax),
        accepted,
      ]);
      states.delete(undefined);

      for (const key of [...keys, ...states]) places.set(digestOf(key), place);
    },
  };
}

/** The most exact key is first. The others still match after a client has dropped old turns, or edited the reply. */
function listKeys(
  scope: unknown,
  before: readonly Turn[],
  { callId, text }: Omit<Turn, 'role'>,
  cacheKey: string | undefined,
): unknown[] {
  const prompts = before.filter(({ role }) => role === 'user').map((turn) => turn.text);
  const history = digestOf(prompts);
  const reply = callId ?? text.trim();
  const isDistinct = callId !== undefined || text.trim().length >= distinctChars;
  return [
    { scope, history, reply },
    { scope, reply, prompt: isDistinct ? undefined : prompts.at(-1) },
    { scope, history },
    ...(cacheKey === undefined ? [] : [{ scope, cacheKey }]),
  ];
}
