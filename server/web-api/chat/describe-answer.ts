/** Turns an ended job into what the chat shows: the answer, its sources, and who contributed what. */

import { type AnswerBasis, readAnswerBasis } from '../../../apps/documents/client/index.ts';
import {
  composeAnswer,
  type JobAnswer,
  type JobFacts,
  listTurns,
  reportTeam,
} from '../../../apps/jobs/answer/index.ts';
import type { MeshPeer } from '../../../node/runtime/mesh-peer.ts';
import type { Did } from '../../../protocol/brand.ts';
import { countOf } from '../../../protocol/formatting/count-of.ts';
import type { Evidence, Turn } from '../../../protocol/job/messages.ts';
import { oneLine } from '../../../protocol/models/fence.ts';
import { isAudienceLabel } from '../../../protocol/privacy/index.ts';
import type { ChatAnswer, Participant } from '../browser/chat-types.ts';
import { listRelated } from './list-related.ts';

export interface KeptAnswer extends ChatAnswer {
  /** What a correction, a rating and a follow-up need. */
  readonly basis: AnswerBasis | undefined;
  readonly authors: readonly string[];
  readonly privateOwners: Turn['privateOwners'];
}

/** `passages` are the sources of an answer that no LLM wrote. */
export function describeAnswer(
  peer: MeshPeer,
  facts: JobFacts,
  passages: readonly Evidence[] = [],
): KeptAnswer {
  const { view, contributions } = facts;
  const answer = composeAnswer(facts);
  const { outcome, lacks, text, body, open } = answer;
  const { conflicts = [], vote } = reportTeam(view) ?? {};
  const sources = view.team?.outcome?.sources ?? passages;
  const footer = text.slice(body.length).split('\n\n');
  const related = listRelated(view, sources);
  const isShownApart = (line: string) =>
    line.startsWith('Sources: ') ||
    related.some(({ source }) => line.startsWith(`${source.file} is later than `));
  const files = contributions.flatMap(({ attachments, author }) =>
    attachments.map((file) => ({ ...file, from: author })),
  );
  const { privateOwners } = listTurns(view, text).at(-1)!;
  return {
    outcome,
    lacks,
    text,
    open,
    sources,
    conflicts,
    files,
    body: body || text,
    related,
    notes: body === '' ? [] : footer.filter((line) => line !== '' && !isShownApart(line)),
    needsInput: view.team?.outcome?.needsInput === true,
    participants: listParticipants(peer, facts, answer, sources),
    vote: vote && {
      rule: vote.rule,
      outcome: vote.outcome,
      options: vote.options,
      confidence: vote.confidence,
      weights: vote.weights,
    },
    basis: readAnswerBasis(view),
    authors: [...new Set(contributions.map(({ author }) => author))],
    privateOwners,
    label: privateOwners?.filter((owner) => !isAudienceLabel(owner)).map(({ agent }) => agent),
  };
}

function listParticipants(
  peer: MeshPeer,
  { view }: JobFacts,
  { parts }: JobAnswer,
  sources: readonly Evidence[],
): readonly Participant[] {
  const { leads = [], bids = [], passages = [], research, items = [], verdict, plan } = view.team ?? {};
  const place = (did: string) => {
    const machine = peer.nodeOf(did as Did) ?? '';
    return { machine, isHere: machine === peer.self };
  };
  const numbersOf = (isOwn: (source: Evidence) => boolean) =>
    sources.flatMap((source, at) => (isOwn(source) ? at + 1 : []));
  const ownedEvidence = [...sources, ...passages, ...(research?.passages ?? [])].filter(({ owner }) => owner);
  const folders = [...Map.groupBy(ownedEvidence, ({ owner }) => owner!)].map(([did, own]): Participant => {
    const cited = new Set(sources.flatMap(({ owner, file }) => (owner === did && file) || []));
    const offered = countOf(new Set(own.map(({ text }) => text)).size, 'passage');
    return {
      name: own[0]!.by,
      role: 'folder',
      ...place(did),
      contributed: cited.size > 0 ? [...cited] : [`${offered} found, none cited`],
      sources: numbersOf(({ owner }) => owner === did),
    };
  });
  const names = new Map<string, string>([
    ...parts.map(({ contribution, by }) => [contribution.author, by] as const),
    ...bids.map(({ agent, name }) => [agent, name] as const),
  ]);
  const members = [...names].flatMap(([did, name]): Participant[] => {
    const isLead = leads.at(-1) === did;
    const itemCount = items.filter(({ by, isFailed }) => by === did && !isFailed).length;
    const choice = verdict?.ballots.find(({ voter }) => voter === did)?.choice;
    const contributed = [
      ...(isLead ? [plan?.tasks.length ? 'Divided the work and wrote the answer' : 'Wrote the answer'] : []),
      ...(!isLead && leads.includes(did as Did) ? ['Led until another agent took over'] : []),
      ...parts.flatMap(({ contribution, text, isInAnswer }) => {
        const isLeadsOwnAnswer = isLead && isInAnswer;
        return contribution.author === did && !isLeadsOwnAnswer ? oneLine(text, 160) : [];
      }),
      ...(itemCount > 0 ? [`Worked on ${countOf(itemCount, 'item')}`] : []),
      ...(choice === undefined ? [] : [`Voted for “${oneLine(choice, 80)}”`]),
    ];
    const own = numbersOf(({ by, owner }) => owner === undefined && by === name);
    const isOnlyFolder = bids.length === 0 && ownedEvidence.some(({ owner }) => owner === did);
    return contributed.length === 0 || isOnlyFolder
      ? []
      : [{ name, role: isLead ? 'lead' : 'member', ...place(did), contributed, sources: own }];
  });
  return [...folders, ...members];
}
