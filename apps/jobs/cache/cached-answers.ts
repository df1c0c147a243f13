/**
 * Storage for cached answers. Private ones go to the requester's store; shared ones are claims in a knowledge graph.
 */
import * as z from 'zod';
import type { Agent, AgentStore } from '../../../client/connection/index.ts';
import type { Known, Memory } from '../../../client/graph/index.ts';
import { sha256 } from '../../../client/internal.ts';
import type { Did } from '../../../protocol/brand.ts';
import { toHex, utf8 } from '../../../protocol/bytes.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { askBytes } from '../../../protocol/job/equal-ask.ts';
import { type Contribution, viewJob } from '../../../protocol/job/job-view.ts';
import * as f from '../../../protocol/message-fields.ts';
import { composeAnswer } from '../answer/index.ts';
import type { AskInit, JobResult } from '../job/index.ts';
import type { AnswerAuthor } from './answer-authors.ts';
import type { GivenClaim } from './known-claims.ts';

export type AnswerStore = Pick<AgentStore, 'load' | 'save'>;

/** The provenance of a cached answer. */
export interface Remembered {
  /** The question as it was originally asked. */
  readonly question: string;
  /** When the answer was produced, in Unix ms. */
  readonly at: number;
  /** The agents that reviewed a part of the answer. For a shared answer, the agents that support its claim. */
  readonly verifiedBy: readonly string[];
  readonly restsOn: readonly GivenClaim[];
  /** Newer claims that may be relevant, but are not similar enough to the question to invalidate the answer. */
  readonly claimedSince?: readonly GivenClaim[];
  /** The job that produced the answer, if a different detached job returns it again. */
  readonly job?: string;
  /** For a shared answer: the id of its claim in the knowledge graph. */
  readonly entity?: string;
  /** The agent that shared the answer, if it is not from the requester's own store. */
  readonly sharedBy?: string;
  /** The sharer's name and the answer's authors, as the sharer reports them. Neither is verified. */
  readonly sharerName?: string | undefined;
  readonly madeBy?: readonly string[];
}

export interface CachedAnswer extends Remembered {
  readonly result: JobResult;
  readonly makers: readonly AnswerAuthor[];
  /** The result of `digestShares` when the job began. */
  readonly shares?: string | undefined;
}

/** The storage names include the format version, so that each release reads only its own. */
const bucket = 'answer-2';
const listBucket = 'questions-2';
const predicatePrefix = 'answer-2/';
/** The size limit of a shared answer as JSON. It is small because every node stores the answer. */
const sharedBytesMax = 24 * 1024;

/** Longer questions are cached, but not compared for suggestions. */
export const comparedCharsMax = 500;
/** The number of recent questions compared per topic. An exact repeat of an older question is still found. */
const questionsMax = 200;

/**
 * Computes the key that groups cached answers: a hash of the mesh, the attached files with their names, and the
 * context.
 */
export function topicOfAsk(agent: Pick<Agent, 'mesh'>, { files = [], context }: AskInit): string {
  const said = JSON.stringify([agent.mesh, files.map((file) => file.name)]);
  return toHex(sha256(askBytes({ query: said, files, context })));
}

function keyOf(topic: string, question: string): string {
  return toHex(sha256(utf8(topic + question)));
}

export function listOwnQuestions(store: AnswerStore, topic: string): readonly string[] {
  return JSON.parse(store.load(listBucket, topic) ?? '[]');
}

export function forgetOwn(store: AnswerStore, topic: string, question: string): void {
  store.save(bucket, keyOf(topic, question), null);
}

/** Deletes the answers that were stored before `beforeMs`. */
export function pruneAnswers(store: AgentStore, beforeMs: number): void {
  for (const key of store.keys(bucket)) {
    if (JSON.parse(store.load(bucket, key)!).at < beforeMs) store.save(bucket, key, null);
  }
}

export function saveOwn(store: AnswerStore, topic: string, kept: CachedAnswer): void {
  const { names, view, deliverable } = kept.result;
  const result = {
    ...kept.result,
    names: [...names],
    view: { ...view, providers: [...view.providers] },
    deliverable: deliverable?.id,
  };
  store.save(bucket, keyOf(topic, kept.question), JSON.stringify({ ...kept, result }));
  if (kept.question.length > comparedCharsMax) return;
  const questions = new Set([kept.question, ...listOwnQuestions(store, topic)]);
  store.save(listBucket, topic, JSON.stringify([...questions].slice(0, questionsMax)));
}

export function loadOwn(store: AnswerStore, topic: string, question: string): CachedAnswer | undefined {
  const text = store.load(bucket, keyOf(topic, question));
  if (text === undefined) return undefined;
  const { result, ...source } = JSON.parse(text);
  const view = { ...result.view, providers: new Map(result.view.providers) };
  const deliverable = result.contributions.find(
    (contribution: Contribution) => contribution.id === result.deliverable,
  );
  return { ...source, result: { ...result, names: new Map(result.names), view, deliverable } };
}

const sharedSchema = z.object({
  job: f.messageId,
  space: f.spaceId,
  answer: z.string(),
  sharerName: f.line.optional(),
  shares: f.line.optional(),
  /** Absent in answers that an earlier release shared. */
  isCacheable: z.boolean().default(false),
  files: z.array(z.object({ sha256: f.sha256, bytes: f.count, mediaType: f.line, name: f.line })),
  makers: z.array(z.object({ did: f.did, name: z.string(), edition: z.string() })),
  restsOn: z.array(z.object({ id: z.string(), text: z.string(), status: z.string() })),
});

/** Resolves with the claim's id. @throws AmpError AMP-2402 for an answer that is too long. */
export async function shareAnswer(
  memory: Memory,
  topic: string,
  { question, makers, shares, sharerName, restsOn, result, at }: CachedAnswer,
): Promise<string> {
  const { text, parts } = composeAnswer(result);
  const files = parts.flatMap((part) => (part.isInAnswer ? part.contribution.attachments : []));
  const value = {
    job: result.id,
    space: result.space,
    answer: text,
    files,
    restsOn,
    makers,
    isCacheable: result.isCacheable === true,
    ...(sharerName && { sharerName }),
    ...(shares !== undefined && { shares }),
  };
  if (utf8(JSON.stringify([question, value])).length > sharedBytesMax) {
    throw new AmpError(
      'AMP-2402',
      `The answer is not shared: it is longer than ${sharedBytesMax / 1024} KiB.`,
    );
  }
  // A predicate for each job: two answers to one question are no conflict.
  const claim = {
    type: 'solution',
    text: question,
    subject: topic,
    predicate: predicatePrefix + result.id,
    value,
    at,
  } as const;
  return memory.claim(claim);
}

/** Shared answers to near questions that are neither retracted nor disputed. */
export async function findShared(
  memory: Memory,
  topic: string,
  question: string,
  fromMs: number,
): Promise<readonly CachedAnswer[]> {
  const found = await memory.query({
    subject: topic,
    // With `min`, the node searches by word vectors and does not wait for the embedding model.
    text: question.slice(0, 1_000).toWellFormed(),
    min: 0.1,
    types: ['solution'],
    statuses: ['fact', 'hypothesis'],
    fromMs,
  });
  // A single dispute disqualifies an answer, because computing it again is harmless.
  return found
    .filter((claim) => claim.attestations.every(({ stance }) => stance !== 'dispute'))
    .flatMap(readShared);
}

/** Reads a shared answer as one contribution by the agent that shared it, because only that agent signed it. */
function readShared({ id, author, at, body, attestations, support }: Known): CachedAnswer[] {
  const read = sharedSchema.safeParse(body.value);
  if (!read.success || body.predicate?.startsWith(predicatePrefix) !== true) return [];
  const { job, space, answer, files, restsOn, makers, shares, sharerName, isCacheable } = read.data;
  const deliverable: Contribution = {
    id: job,
    author: author as Did,
    authorName: 'memory',
    type: 'proposal',
    at,
    content: answer,
    attachments: files,
    meets: [],
    references: [],
    acceptedBy: [author as Did],
    judgedBy: [],
    changeWantedBy: [],
    changes: [],
    confidence: undefined,
    supersededBy: undefined,
    fault: undefined,
  };
  const contributions = [deliverable];
  const result: JobResult = {
    id: job,
    space,
    end: 'complete',
    isCacheable,
    unmet: [],
    openConcerns: [],
    outdated: [],
    offers: [],
    context: [],
    durationMs: 0,
    contributions,
    deliverable,
    names: new Map([[deliverable.author, 'memory']]),
    view: { ...viewJob([]), goal: body.text, contributions },
  };
  const supporters = attestations.filter(
    (attestation) => support > 0 && attestation.stance === 'support' && attestation.author !== author,
  );
  return [
    {
      question: body.text,
      at,
      restsOn,
      makers,
      shares,
      result,
      entity: id,
      sharedBy: author,
      sharerName,
      madeBy: makers.map(({ name }) => name),
      verifiedBy: supporters.map((supporter) => supporter.author),
    },
  ];
}
