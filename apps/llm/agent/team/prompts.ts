/** The material of a team's prompts. No prompt names an id, a DID or a step of the protocol. */

import type { Evidence, Turn } from '../../../../protocol/job/messages.ts';
import { readFirstSearch } from '../../../../protocol/job/notes.ts';
import { oneLine, revealHidden } from '../../../../protocol/models/fence.ts';
import {
  citePassage,
  describeOpening,
  labelOf,
  partialSearchScoreMin,
  type ScoredExcerpt,
} from '../../../documents/client/index.ts';
import { promptShare, readWindow } from '../calling/fit-context-window.ts';
import { findOwnPassages } from '../documents/own-documents.ts';
import type { ModelRequest } from '../model.ts';
import { type Block, countTokens } from '../prompt.ts';
import { type Member, teamOf } from './member.ts';

/** The tokens of the label and the fence around a turn. */
const turnFrameTokens = 12;
const linkedMax = 3;

export const fileRule =
  'Put each file that you make whole into one code block, with its path after the language: ```js src/app.js';

/** The user's own words. They are never cut. */
export function userWords({ job }: Member): string {
  return revealHidden(job.space.view().goal);
}

/** The latest turns that fit into a third of the prompt. The last question and its answer are always among them. */
export async function listRecentTurns(member: Member): Promise<readonly Turn[]> {
  const { conversation = [] } = teamOf(member);
  if (conversation.length <= 2) return conversation;
  let left = ((await readWindow(member.init)) * promptShare) / 3;
  const tooOld = conversation.findLastIndex(({ text }, at) => {
    left -= countTokens(text) + turnFrameTokens;
    return left < 0 && at < conversation.length - 2;
  });
  if (tooOld < 0) return conversation;
  return conversation.slice(tooOld + (conversation[tooOld + 1]!.role === 'assistant' ? 2 : 1));
}

/** Earlier turns, claims that the requester passed on, and the pooled facts that contradict each other. */
export async function describeBackground(member: Member, hasHistory = false): Promise<readonly Block[]> {
  const { known } = member.job.space.view().context;
  const turns = (hasHistory ? [] : await listRecentTurns(member)).map(({ role, text }) => ({
    label: role === 'user' ? 'the user wrote earlier' : 'you answered earlier',
    text: role === 'user' ? text : withoutCitations(text),
  }));
  const label = 'claims of the knowledge graph; a hypothesis is not verified';
  const { facts = [] } = teamOf(member);
  const disputes = facts.flatMap(({ by, text, disputes: at }) => {
    const other = facts[at ?? -1];
    return other ? `${other.by}: ${oneLine(other.text, 200)}\nBut ${by}: ${oneLine(text, 200)}` : [];
  });
  return [
    ...turns,
    ...(known === undefined ? [] : [{ label, text: JSON.stringify(known) }]),
    ...(disputes.length === 0 ? [] : [{ label: 'disputed facts', text: disputes.join('\n\n') }]),
  ];
}

/** The earlier turns as chat turns, or `undefined` if they would take more than a quarter of the context window. */
export async function listHistory(member: Member): Promise<ModelRequest['history']> {
  const turns = (await listRecentTurns(member)).map(({ role, text }) => ({
    role,
    text: revealHidden(role === 'user' ? text : withoutCitations(text).split('\n\nSources: ')[0]!),
  }));
  const isAlternating = turns.every(
    ({ role, text }, at) => role === (at % 2 ? 'assistant' : 'user') && text !== '',
  );
  const fits = countTokens(JSON.stringify(turns)) <= (await readWindow(member.init)) / 4;
  return turns.length > 0 && turns.length % 2 === 0 && isAlternating && fits ? turns : undefined;
}

/** An earlier answer's citation numbers would be confused with those of this job. Code is left unchanged. */
function withoutCitations(answer: string): string {
  if (!answer.includes('\nSources: [1] ')) return answer;
  // Removes citations such as ` [1][2]`. Code and links such as `[1](url)` stay.
  return answer.replaceAll(/(```[\s\S]*?```|`[^`\n]*`)| (?:\[\d+\])+(?!\()/g, (_, code = '') => code);
}

/** Numbered from 1: the answer cites these numbers. Details such as the owner and the date distract a small LLM. */
export function describeEvidence(evidence: readonly Evidence[], isDetailed = false): readonly Block[] {
  return evidence.map((source, at) => ({
    // Every service has an `app.log`, so a record needs its owner's name.
    label: `[${at + 1}] ${isDetailed || source.isRecord ? labelOf(source) : oneLine(source.place ?? source.by, 200)}`,
    text: isDetailed || source.isLikelyChange ? describeOpening(source, at, evidence) : source.text,
  }));
}

export function describeConstraints(member: Member): readonly Block[] {
  const constraints = teamOf(member).plan?.constraints ?? [];
  return constraints.length === 0 ? [] : [{ label: 'constraints', text: constraints.join('\n') }];
}

/** Passages of this agent's own documents that the requester's search did not bring. They stay in its prompt. */
export async function describeOwnDocuments(member: Member, query: string): Promise<readonly Block[]> {
  return (await findFurtherPassages(member, query)).map((passage) => ({
    label: `your document ${citePassage(passage)}`,
    text: passage.text,
  }));
}

/** Own passages for `query`. A private folder has taken no part in the pooling, so it is also searched for the facts. */
export async function findFurtherPassages(member: Member, query: string): Promise<readonly ScoredExcerpt[]> {
  const { facts = [], delegation } = teamOf(member);
  const clues = delegation?.owners.some(({ agent }) => agent === member.self) ? facts : [];
  const [asked, ...linked] = await Promise.all(
    [query, ...clues.map(({ text }) => text)].map((text) => searchOwn(member, text)),
  );
  const best = linked
    .flatMap((found) => found.slice(0, 1))
    .sort((a, b) => b.score - a.score)
    .slice(0, linkedMax);
  return [
    ...asked!,
    ...best.filter(
      (excerpt, at) => ![...asked!, ...best.slice(0, at)].some(({ text }) => text === excerpt.text),
    ),
  ];
}

/** Finds nothing if the requester's search has already ranked these passages against those of all owners. */
async function searchOwn(member: Member, query: string): Promise<readonly ScoredExcerpt[]> {
  const { goal } = member.job.space.view();
  const { passages = [], folders, on } = teamOf(member);
  // With a selector, the requester's search has covered the documents that count.
  if (folders?.includes(member.self) === false || on !== undefined) return [];
  if (query === goal && passages.some(({ by }) => by === member.job.agent.name)) return [];
  const found = await findOwnPassages(member.init.documents, query);
  const isRejected = query === goal && readFirstSearch(teamOf(member)).isUnmatched;
  if (isRejected && found.every(({ score }) => score < partialSearchScoreMin)) return [];
  return found.filter(({ text }) => !passages.some((known) => known.text === text));
}
