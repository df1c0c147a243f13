/** Adds the holders of notes to what a job has checked. */
import type { Agent, AttachedAgent } from '../../../../client/connection/index.ts';
import type { Checked, TeamBrief } from '../../../../protocol/job/brief.ts';
import type { JobOffer } from '../../../../protocol/job/offer.ts';
import { oneLine } from '../../../../protocol/models/fence.ts';
import { documentsCapability } from '../../../../protocol/own-marks.ts';
import { limitLines } from '../../../sources/follow/job-coverage.ts';
import { listTerms } from '../../../sources/follow/match-clue.ts';
import type { AskInit } from '../requester/ask-types.ts';
import type { followClues } from './follow-clues.ts';

const listAgeMsMax = 500;
const linesMax = 8;

/** Whether the job's material names things that any holder may know more about, whatever its capability. */
export function hasClues({ passages, facts = [] }: TeamBrief, offers: readonly JobOffer[]): boolean {
  return (
    passages !== undefined ||
    facts.some(({ holder, clue }) => holder === undefined || clue !== undefined) ||
    offers.some(({ bid }) => bid?.hasLead)
  );
}

/**
 * Names the offline holders that the answer may lack, since nodes remember an agent for a day. A holder is left out
 * if an agent with its name, or a copy of it, is online. So is a holder that was stopped on purpose, if neither the
 * question nor a clue can point to it.
 */
export async function listOfflineHolders(
  agent: Agent,
  { only, query: question }: AskInit,
  mayNeedAny: boolean,
): Promise<string[]> {
  const { items } = await agent.directory.read('agents', (query) => query('agents'), listAgeMsMax);
  // The search reports the owners of documents.
  const holders = (items as readonly AttachedAgent[])
    .filter(({ hasNotes, capabilities }) => hasNotes && !capabilities.includes(documentsCapability.text))
    .filter(({ did }) => only?.includes(did) ?? true);
  // Copies and replicas differ only in their suffix.
  const kindOf = ({ name, capabilities }: AttachedAgent) => `${name.split('-', 1)[0]} ${capabilities[0]}`;
  const online = new Set(holders.flatMap((holder) => (holder.isOnline ? [holder.name, kindOf(holder)] : [])));

  const asked = listTerms(question);
  const isOnTopic = (text: string) => [...listTerms(text).keys()].some((term) => asked.has(term));
  // An agent that stops on purpose withdraws its bid, but a lost agent cannot.
  const mayMatter = ({ bid, name, capabilities }: AttachedAgent) =>
    mayNeedAny || (only ?? bid) !== undefined || [name, ...capabilities].some(isOnTopic);
  const names = holders
    .filter(mayMatter)
    .filter((holder) => !online.has(holder.name) && !online.has(kindOf(holder)))
    .map(({ name }) => name);
  return limitLines(
    [...new Set(names)].map((name) => `${name} was not asked for its notes: it is offline.`),
    linesMax,
  );
}

/** `failed` are the holders that are already reported as gaps. */
export function describeHolders(
  { facts, crowded, fruitless }: Awaited<ReturnType<typeof followClues>>,
  failed: ReadonlyMap<string, unknown>,
): Pick<Checked, 'answered' | 'dropped'> {
  const quote = (at: number) => `“${oneLine(facts[at]!.text, 80)}”`;
  const silent = fruitless.filter(
    ({ holder }) => !failed.has(holder.agent) && !facts.some((fact) => fact.holder === holder.agent),
  );
  const dropped = [
    ...[...crowded].map((at) => `${quote(at)} (it matches the notes of too many agents)`),
    ...silent.flatMap(({ holder, clue }) =>
      clue === undefined ? [] : `${quote(clue)} (${holder.name} gave nothing)`,
    ),
  ];
  const names = [
    ...facts.flatMap(({ holder, by }) => (holder ? by : [])),
    ...silent.map(({ holder }) => holder.name),
  ];
  return { answered: [...new Set(names)], dropped: limitLines(dropped, linesMax) };
}

/** Returns `undefined` if no source was asked and nothing is amiss. */
export function mergeChecked(
  first: Checked | undefined,
  { answered = [], unanswered = [], dropped = [] }: Partial<Checked>,
): Checked | undefined {
  if (first === undefined && unanswered.length + dropped.length === 0) return undefined;
  return {
    notices: [],
    ...first,
    answered: [...new Set([...answered, ...(first?.answered ?? [])])],
    unanswered: [...(first?.unanswered ?? []), ...unanswered],
    dropped: [...(first?.dropped ?? []), ...dropped],
  };
}
