import { fieldsOf } from './fields-of.ts';

/**
 * Keys in a message's `ext` field, which nodes of every release forward: for example its topic and receiver
 * requirements.
 */
export const topicMark = 'amp/topic';
export const needsMark = 'amp/needs';
/** On an `award`: the skill that is wanted, as the call for bids would list it. */
export const skillMark = 'amp/skill';
/** On a job request: the id of the detached job that it recruits a team for. */
export const detachedMark = 'amp/detached';
/** On a `cancel` that withdraws an approval request: `{ verdict, by }`, if a person answered it elsewhere. */
export const answeredMark = 'amp/answered';

/** Topic names reserved by the node. */
export const nodeTopics: readonly unknown[] = ['messages', 'events', 'graph', 'document'];

/** Whether the value is a valid application topic. In a subscription, a trailing `*` matches any suffix. */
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

/** Requirements on a receiver's announced capability. @see `filterSchema` in `discovery/query.ts` */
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

/**
 * Returns fields to spread into a broadcast or capability-addressed message, so that only matching agents receive it.
 */
export function needing(needs: ResourceNeeds | undefined): { ext?: Record<string, unknown> } {
  return needs === undefined ? {} : { ext: { [needsMark]: needs } };
}

/** Whether a message is a job's request, an offer or a job message. More follow, and nobody waits for their delivery receipts. */
export function isJobTraffic({
  type,
  job,
  fencing,
}: {
  type: string;
  job?: unknown;
  fencing?: unknown;
}): boolean {
  return job === true || type === 'capability_match' || (type === 'progress' && fencing === 0);
}

/** Tags the capability records that summarise an agent's documents. Discovery returns them only to queries that name the tag. */
export const documentsTag = 'amp/documents';
/** Tag the records of shared models and tools. Discovery returns these too only to queries that name the tag. */
export const modelsTag = 'amp/models';
export const toolsTag = 'amp/tools';
/** The capability by which every agent with documents is discovered, whether or not it has a summary. */
export const documentsCapability = {
  capability: 'documents',
  text: 'Searches its own documents',
  tags: [documentsTag, 'owner'],
} as const;
/** Every request to an owner is a call of this skill, or a `question` whose content has this key. */
export const searchSkill = 'amp:search';
export const searchMark = 'amp/1/search';
/** On that record: the owner announces no summary. */
export const noSummaryTag = 'no-summary';
/** On that record: the owner has only records, such as logs. */
export const noDocumentsTag = 'no-documents';

/** Among a node's features, followed by its setting `embedder`: agents that index documents use the same model. */
export const embedderFeature = 'embedder/';

/** A `join` feature: the agent's key is used for one short program, so nodes need not remember the agent. */
export const transientFeature = 'transient';

/** On the skills and the current work that a coding assistant announces. */
export const assistantTag = 'amp/assistant';

/** Under `ext` of a request or an award: the git commit that the requester has checked out. Coding agents start from it. */
export const baseCommitMark = 'amp/base-commit';
/** Under `ext` of an offer: the agent changes code, so a job hires only one such agent. */
export const coderMark = 'amp/coder';
/** The file in which a coding agent returns its change. A later task that has it attached starts from that change. */
export const patchFileName = 'change.patch';

export function readBaseCommit({ ext }: { readonly ext?: unknown }): string | undefined {
  const commit: unknown = fieldsOf(ext)[baseCommitMark];
  return typeof commit === 'string' ? commit : undefined;
}

/** Among the `guarantees` of a capability that may have effects. A tag would change its embedding. */
export const effectsMark = 'amp/effects';
/** Among the tags of a skill that is named after its agent. Only its name finds it, because the agent describes itself. */
export const agentSkillTag = 'amp/agent';
/** Part of the capability version of a program that does not repeat an interrupted task. */
export const atMostOnceVersion = 'at-most-once';

/** Among a node's features, before the digest of a replaced rule that all nodes must share. */
export const sharedRulesFeature = 'rules:';

/** Begins the name of each agent that runs deployments, so that a node's list of agents shows whether there are any. */
export const deployHostPrefix = 'deploy at ';

/** An autoscaler announces no capability, but must hear every request. It is known by the start of its name. */
export const autoscalerPrefix = 'supply at ';
export const isAutoscalerName = (name: string | undefined) => name?.startsWith(autoscalerPrefix) === true;

/** Under `ext` of a result: its task was delivered again, so an earlier process of the worker may have begun it. */
export const resumedMark = 'amp/resumed';

/** Whether the message was published on a topic, whose delivery is best effort. */
export function isOnTopic({ ext }: { readonly ext?: object | undefined }): boolean {
  return ext !== undefined && topicMark in ext;
}
