/** What a message can say under `ext`, where nodes of every release carry it: its topic, and what its receivers must have. */
export const topicMark = 'amp/topic';
export const needsMark = 'amp/needs';
/** On an ask: the id of the detached job that it calls a team for. */
export const detachedMark = 'amp/detached';

/** The node's own. */
export const nodeTopics: readonly unknown[] = ['messages', 'events', 'graph', 'document'];

/** A name; in a subscription it may end in `*`, which stands for any rest. */
export function isOwnTopic(topic: unknown): topic is string {
  return (
    typeof topic === 'string' && /^[\p{L}\p{N}_./:-]{1,128}\*?$/u.test(topic) && !nodeTopics.includes(topic)
  );
}

export function isUnderTopic(wanted: string, topic: unknown): boolean {
  return (
    typeof topic === 'string' &&
    (wanted.endsWith('*') ? topic.startsWith(wanted.slice(0, -1)) : topic === wanted)
  );
}

/** What an agent must have announced. @see `filterSchema` in `discovery/query.ts` */
export interface ResourceNeeds {
  readonly tags?: readonly string[];
  readonly models?: readonly string[];
  readonly tools?: readonly string[];
  readonly gpuMemoryMiBMin?: number;
  readonly loadMax?: number;
  readonly timeMsMax?: number;
  readonly lang?: string;
  readonly cost?: { readonly amountMax: number; readonly unit: string };
}

/** Spread it into a broadcast, or into a message to a capability: only agents that have all this get it. */
export function needing(needs: ResourceNeeds | undefined): { ext?: Record<string, unknown> } {
  return needs === undefined ? {} : { ext: { [needsMark]: needs } };
}

/** The sender does not wait for `accepted`: busy nodes pass the letter on first and write it down a moment later. */
export const expressMark = 'amp/express';

/** What is said in a space is never express, since its order rests on the disk. */
export function isExpress(message: { to?: unknown; space?: unknown; ext?: unknown }): boolean {
  return (
    Object(message.ext)[expressMark] === true && typeof message.to === 'string' && message.space === undefined
  );
}

/** Tags the capability records that summarise an agent's documents. Discovery returns them only to queries that name the tag. */
export const documentsTag = 'amp/documents';
/** The record by which every owner of documents is found, with or without a summary. */
export const documentsCapability = {
  capability: 'documents',
  text: 'Searches its own documents',
  tags: [documentsTag, 'owner'],
} as const;

/** Among a node's features, followed by its setting `embedder`: agents that index documents use the same model. */
export const embedderFeature = 'embedder/';
