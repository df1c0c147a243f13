/** Conversation memory. Recent exchanges go into the prompt, older ones are summarised, and all are searchable. */

import * as z from 'zod';
import { markOrigin } from '../../../../protocol/models/fence.ts';
import type { CallContext } from '../call-context.ts';
import { digestJson } from '../journal.ts';
import { type Block, clipToTokens } from '../prompt.ts';
import { defineTool } from '../tools/tool.ts';
import type { AgentMemoryStore, MemoryRow } from './memory-store.ts';

/** When this many exchanges are unsummarised, all but the latest two are summarised. */
const recentMax = 6;
const keptWhole = 2;
const recentTokens = 150;
const summaryTokens = 400;
const storedTokens = 2_000;
/** The maximum number of stored exchanges. Older ones survive only in the summary. */
const exchangesMax = 5_000;
const foundMax = 5;

export type Summarise = (blocks: readonly Block[], callContext: CallContext) => Promise<string>;

export function openConversations(
  storeOf: (callContext: CallContext) => AgentMemoryStore,
  summarise: Summarise,
) {
  let isSummarising = false;
  const oldestFirst = (shelf: AgentMemoryStore) =>
    [...shelf.all('exchange')].sort(([, a], [, b]) => a.atMs - b.atMs);

  function readRecent(shelf: AgentMemoryStore) {
    const { text = '', atMs = 0 } = shelf.all('summary').get('own') ?? {};
    const recent = oldestFirst(shelf)
      .map(([, conversation]) => conversation)
      .filter((conversation) => conversation.atMs > atMs);
    return { summary: { label: 'summary of your earlier conversations', text }, recent };
  }

  const search = defineTool(
    {
      name: 'conversation_search',
      description: 'Search all your past conversations for words or a date (2026-03-01).',
      isWrite: false,
    },
    { query: z.string().min(1) },
    ({ query }, { callContext }) => {
      const texts = oldestFirst(storeOf(callContext))
        .reverse()
        .map(([, conversation]) => tell(conversation, Infinity));
      return findWords(query, texts).join('\n\n') || 'Nothing was found.';
    },
  );

  return {
    tools: [search],
    describe(callContext: CallContext, isSummaryOnly: boolean): readonly Block[] {
      const { summary, recent } = readRecent(storeOf(callContext));
      if (isSummaryOnly) return [summary];
      const text = recent
        .slice(-recentMax)
        .map((conversation) => tell(conversation, recentTokens))
        .join('\n\n');
      return [summary, { label: 'your recent conversations', text }];
    },
    /**
     * Records an exchange synchronously, before the first `await`. A later answer in the same call context replaces it.
     */
    async record(callContext: CallContext, answer: string): Promise<void> {
      const shelf = storeOf(callContext);
      const before = oldestFirst(shelf);
      if (before.length >= exchangesMax) shelf.put('exchange', before[0]![0], undefined);
      shelf.put('exchange', digestJson([callContext.asker, callContext.id]), {
        atMs: Math.max(Date.now(), (before.at(-1)?.[1].atMs ?? 0) + 1),
        asker: callContext.asker,
        request: shorten(callContext.request, storedTokens),
        answer: shorten(
          callContext.origin === undefined ? answer : markOrigin(answer, callContext.origin),
          storedTokens,
        ),
      });
      const { summary, recent } = readRecent(shelf);
      if (recent.length < recentMax || isSummarising) return;
      const older = recent.slice(0, -keptWhole).slice(0, 3 * recentMax);
      isSummarising = true;
      try {
        const text = await summarise(
          [
            summary,
            ...older.map((conversation) => ({
              label: 'a conversation',
              text: tell(conversation, Infinity),
              sender: { did: conversation.asker },
            })),
            'Summarise all of this in at most 200 words. Keep names, figures, decisions and wishes.',
          ],
          callContext,
        );
        shelf.put('summary', 'own', { atMs: older.at(-1)!.atMs, text: shorten(text, summaryTokens) });
      } finally {
        isSummarising = false;
      }
    },
  };
}

/** Ranks texts by the query words that they contain, weighting rare words higher. Shorter texts win ties. */
function findWords(query: string, texts: readonly string[]): readonly string[] {
  const scored = texts.map((text) => ({ text, lower: text.toLowerCase(), score: 0 }));
  for (const word of new Set(
    query
      .toLowerCase()
      .match(/[\p{L}\p{N}-]+/gu)
      ?.slice(0, 32),
  )) {
    const having = scored.filter((match) => match.lower.includes(word));
    for (const match of having) match.score += Math.log(1 + texts.length / having.length);
  }
  return scored
    .filter((match) => match.score > 0)
    .sort((a, b) => b.score - a.score || a.text.length - b.text.length)
    .slice(0, foundMax)
    .map((match) => match.text);
}

function tell({ atMs, request, answer }: MemoryRow<'exchange'>, tokensEach: number): string {
  return `${new Date(atMs).toISOString().slice(0, 10)}, asked: ${shorten(request, tokensEach)}\nYou: ${shorten(answer, tokensEach)}`;
}

function shorten(text: string, tokenCount: number): string {
  const kept = clipToTokens(text, tokenCount);
  return kept.length < text.length ? `${kept} […]` : text;
}
