/**
 * Has another agent summarize a long thread, and adds the summary to the space's knowledge graph. The summary records
 * its author and source entries, and can be disputed like any claim.
 */

import type { Did } from '../../protocol/brand.ts';
import { AmpError } from '../../protocol/errors.ts';
import { contentOf } from '../../protocol/message-types/content-of.ts';
import type { Envelope } from '../../protocol/messages.ts';
import { cutText } from '../../protocol/text/cut-text.ts';
import { type Agent, type Delivered, makeId, waitFor } from '../connection/index.ts';
import { openMemory } from '../graph/index.ts';

export interface SummariseInit {
  readonly space: string;
  /** Limits the summary to one thread. By default it covers the whole space. */
  readonly thread?: string;
  /** An agent, or what one must be able to do. @default 'summarises long threads' */
  readonly by?: { readonly agent: Did } | { readonly capability: string };
  /** @default 30,000 */
  readonly deadlineMs?: number;
}

export interface ThreadSummary {
  readonly text: string;
  readonly by: Did;
  /** Ids of the entries it rests on. */
  readonly of: readonly string[];
  /** The summary's entity id in the space's knowledge graph. */
  readonly entity: string;
}

/** The input of a summariser: the entries in order, each with its author. */
export type SummaryRequest = {
  readonly from: Did;
  readonly entries: readonly {
    readonly id: string;
    readonly from: string;
    readonly type: string;
    readonly text: string;
  }[];
};

/** Characters per entry and entries per request, chosen to stay well within the message size limit. */
const excerptLength = 1_000;
const entriesMax = 100;
/** The maximum number of entries that the summary's claim names as evidence. The claim's value lists all entries. */
const evidenceMax = 32;

/**
 * Requests a summary of a thread and links it into the knowledge graph.
 * @throws AmpError AMP-1505 when no agent answers in time, AMP-1403 when there is nothing to summarise.
 */
export async function summariseThread(agent: Agent, init: SummariseInit): Promise<ThreadSummary> {
  const { space, thread, by = { capability: 'summarises long threads' }, deadlineMs = 30_000 } = init;
  const { items } = await agent.query('space', space);
  const entries = (items as readonly Envelope[])
    .filter((entry) => thread === undefined || entry.thread === thread || entry.id === thread)
    .flatMap((entry) => describeEntry(entry) ?? [])
    .slice(-entriesMax);
  if (entries.length === 0) {
    throw new AmpError('AMP-1403', 'There is nothing to summarise.', { space, thread });
  }
  const answer = await askFor(agent, by, { kind: 'summary-request', entries }, deadlineMs);
  const { text } = answer.content as { readonly text: string };
  const of = entries.map((entry) => entry.id);
  const memory = openMemory(agent, space);
  const place = thread === undefined ? {} : { thread };
  const source = await memory.claim({
    type: 'thread',
    id: `thread-${thread ?? space}`,
    text: entries[0]!.text,
    ...place,
  });
  const entity = await memory.claim({
    type: 'message',
    text,
    subject: thread ?? space,
    predicate: 'summary',
    value: { of },
    ...place,
    tags: ['summary'],
    model: answer.from,
    evidence: [answer.id, ...of.slice(-evidenceMax + 1)],
  });
  await memory.relate('derived-from', entity, source);
  return { text, by: answer.from as Did, of, entity };
}

function describeEntry(entry: Envelope): SummaryRequest['entries'][number] | undefined {
  const said = contentOf(entry);
  if (said === undefined) return undefined;
  const text = cutText(typeof said === 'string' ? said : JSON.stringify(said), excerptLength);
  return { id: entry.id, from: entry.from, type: entry.type, text };
}

async function askFor(
  agent: Agent,
  by: NonNullable<SummariseInit['by']>,
  content: Record<string, unknown>,
  deadlineMs: number,
): Promise<Extract<Delivered, { type: 'answer' }>> {
  const id = makeId();
  const to = 'agent' in by ? by.agent : { capability: by.capability, count: 1 };
  const onTimeout = (): never => {
    throw new AmpError('AMP-1505', `No agent wrote a summary within ${deadlineMs} ms.`, { by });
  };
  return waitFor<Extract<Delivered, { type: 'answer' }>>(
    { timeoutMs: deadlineMs, onTimeout },
    (resolve, reject) => {
      const unlisten = agent.on('message', (message) => {
        const isSummary =
          message.type === 'answer' &&
          typeof message.content === 'object' &&
          message.content.kind === 'summary';
        if (isSummary && message.parent === id) resolve(message);
      });
      agent.send({ type: 'question', id, to, content }).catch(reject);
      return [unlisten];
    },
  );
}

/** Serves summary requests. Returns a function that stops serving. */
export function serveSummaries(
  agent: Agent,
  summarise: (request: SummaryRequest) => string | Promise<string>,
  onProblem: (problem: Error) => void = () => undefined,
): () => void {
  async function answerRequest(message: Delivered): Promise<void> {
    if (message.type !== 'question' || typeof message.content !== 'object') return;
    if (message.content.kind !== 'summary-request') return;
    const { entries } = message.content as SummaryRequest;
    const from = message.from as Did;
    const text = await summarise({ from, entries });
    await agent.send({ type: 'answer', to: from, parent: message.id, content: { kind: 'summary', text } });
  }
  return agent.on('message', (message) => void answerRequest(message).catch(onProblem));
}
