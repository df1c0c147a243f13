/**
 * One step of following clues through the sources: it looks up the clues of new facts everywhere, and returns the most
 * promising results. The others wait for a later step.
 */

import type { PooledFact } from '../../../../../protocol/job/messages.ts';
import { hasWhole, identifiersMax, rareHitsMax, toTemplate } from '../../../../../protocol/sources/index.ts';
import { toBriefed } from '../../../../documents/client/index.ts';
import { groupRecords, narrowToRows, type SourceAnswer } from '../../../../sources/client/index.ts';
import { listTerms, scoreNote } from '../match-clue.ts';
import { type Find, findInPassage, findInRecords, isSameFile } from './find.ts';
import { findValues } from './find-values.ts';
import type { Clue } from './list-clues.ts';
import type { JobSources } from './open-sources.ts';

/** Facts that one step adds. Few, so that a long chain fits before its side branches do. */
const stepFactsMax = 3;
const stepsMax = 8;
/** More passages than this, in all folders together, make a clue too common. */
const passageHitsMax = { identifier: 4, name: 3 } as const;
const nameRecordsMax = { table: 8, log: 24 } as const;
const nameSourcesMax = 4;
/** A result inherits its fact's strength, times these factors. */
const factors = { step: 0.95, address: 0.8, name: 0.6, sameFile: 0.4, knownFile: 0.6 } as const;
const strengthMin = 0.12;

interface Lead extends Clue {
  /** The position of the fact that has it. */
  readonly from: number;
  readonly strength: number;
}

interface Candidate {
  readonly lead: Lead;
  readonly origin: Pick<PooledFact, 'by' | 'file'>;
  readonly strength: number;
  /** Leaves out what has become known meanwhile. */
  read(): Find | undefined;
}

export type SourceSearch = ReturnType<typeof createSourceSearch>;

export function createSourceSearch(sources: JobSources, questionText: string) {
  const question = listTerms(questionText);
  const known = new Map<string, Find & { readonly strength: number }>();
  const followed = new Set<string>();
  /** Why a clue led nowhere, by the text of its fact. */
  const dropped: { readonly fact: string; readonly clue: string; readonly reason: string }[] = [];
  let shown = new Set<string>();
  let waiting: Candidate[] = [];
  let stepCount = 0;

  function recall(fact: PooledFact) {
    if (!known.has(fact.text)) known.set(fact.text, { ...findInPassage(fact, question), strength: 1 });
    return known.get(fact.text)!;
  }

  function drop(facts: readonly PooledFact[], { from, text, isName }: Lead, reason: string): void {
    // Most names are ordinary words, and nobody expects them to lead anywhere.
    if (!isName) dropped.push({ fact: facts[from]!.text, clue: text, reason });
  }

  function listLeads(facts: readonly PooledFact[], first: number): Lead[] {
    const all = facts.flatMap((fact, from) => {
      if (from < first) return [];
      const { clues, strength, focus } = recall(fact);
      return clues
        .filter(({ form }) => form === undefined || sources.hasRecords)
        .map((clue) => ({
          ...clue,
          from,
          strength: strength * focus * (clue.isName ? factors.name : clue.form ? factors.address : 1),
        }));
    });

    const leads: Lead[] = [];
    for (const lead of all.sort((a, b) => b.strength - a.strength)) {
      const word = lead.text.toLowerCase();
      const key = sources.isPrivate(facts[lead.from]!) ? `${facts[lead.from]!.owner} ${word}` : word;
      if (followed.has(word) || followed.has(key) || hasWhole(questionText, word)) continue;
      if (leads.length < identifiersMax && lead.strength >= strengthMin && stepCount <= stepsMax) {
        followed.add(key);
        leads.push(lead);
      } else drop(facts, lead, 'beyond the limits of one job');
    }
    return leads;
  }

  /** The clues of a private fact go only to its own owner. */
  async function lookUp(facts: readonly PooledFact[], leads: readonly Lead[]): Promise<Candidate[]> {
    const byOwner = Map.groupBy(leads, ({ from }) =>
      sources.isPrivate(facts[from]!) ? facts[from]!.owner : undefined,
    );
    const found = [...byOwner].map(async ([owner, own]) => {
      const answers = await sources.ask({ kind: 'lookup', identifiers: own.map(({ text }) => text) }, owner);
      if (owner !== undefined)
        for (const lead of own) drop(facts, lead, 'private, so only its own source was asked');

      const words = own.filter(({ form }) => form === 'word').map(({ text }) => text);
      // What a private source has must not decide what an open job shows.
      const open = answers.filter((answer) => answer.owner === owner || !sources.isPrivate(answer));
      const values = await findValues(sources, words, open);
      return own
        .filter(({ text, form }) => form !== 'word' || values.has(text))
        .filter(({ text, isName }) => !isName || countSources(answers, text) <= nameSourcesMax)
        .flatMap((lead) => [...listPassages(facts, lead, answers), ...listRecords(facts, lead, answers)]);
    });
    return (await Promise.all(found)).flat();
  }

  function listPassages(
    facts: readonly PooledFact[],
    lead: Lead,
    answers: readonly SourceAnswer[],
  ): Candidate[] {
    const link = lead.text;
    const countIn = (some: readonly SourceAnswer[]) =>
      some.reduce((sum, { passageCounts }) => sum + (passageCounts.get(link) ?? 0), 0);
    // What private folders have must not show in an open job, not even as a count.
    const openCount = countIn(answers.filter((answer) => !sources.isPrivate(answer)));
    const hitsMax = passageHitsMax[lead.isName ? 'name' : 'identifier'];
    if (openCount > hitsMax) drop(facts, lead, 'too common in the documents');

    return answers.flatMap((answer) => {
      const count = openCount + (sources.isPrivate(answer) ? countIn([answer]) : 0);
      if (count > hitsMax) return [];
      return answer.passages
        .filter((passage) => passage.link === link)
        .map((passage) => {
          const fact = { ...narrowToRows(toBriefed(passage), link), link };
          const isKnown = () =>
            shown.has(fact.text) || shown.has(passage.text) || facts[lead.from]!.text.includes(fact.text);
          const read = () => (isKnown() ? undefined : findInPassage(fact, question));
          return { lead, origin: fact, strength: weigh(lead, count), read };
        });
    });
  }

  function listRecords(
    facts: readonly PooledFact[],
    lead: Lead,
    answers: readonly SourceAnswer[],
  ): Candidate[] {
    const parent = facts[lead.from]!;
    const templates = new Set(recall(parent).parts.map(toTemplate));
    const groups = answers.flatMap((answer) =>
      groupRecords(answer.records.filter(({ identifier }) => identifier === lead.text)).map((records) => ({
        answer,
        records,
      })),
    );

    return groups.flatMap(({ answer, records }) => {
      const { file, isLog, count = records.length } = records[0]!;
      const origin = { by: answer.name, file };
      // Rows that share a status, and commits that share a word, are not related.
      if ((lead.isName || lead.form) && isSameFile(parent, origin)) return [];
      const isCommon = count > (lead.isName ? nameRecordsMax[isLog ? 'log' : 'table'] : rareHitsMax);
      // A person who writes down an identifier or a value means it, so a sample of its lines is shown.
      const isMeant =
        !recall(parent).isLog && (!lead.isName || lead.form === 'word') && (isLog || !parent.isRecord);
      if (isCommon && !isMeant) {
        if (!sources.isPrivate(answer) || answer.owner === parent.owner)
          drop(facts, lead, `too common in ${answer.name}`);
        return [];
      }

      // Lines of the same kind in the same log are about other requests that share a host or a user.
      const isSibling = (text: string) =>
        isSameFile(parent, origin) && count > 2 && templates.has(toTemplate(text));
      function read(): Find | undefined {
        const fresh = records.filter(({ text }) => !shown.has(text) && !isSibling(text));
        return fresh.length === 0 ? undefined : findInRecords(answer, fresh, question);
      }
      return { lead, origin, strength: weigh(lead, count), read };
    });
  }

  function takeBest(facts: readonly PooledFact[], countMax: number): PooledFact[] {
    const taken: PooledFact[] = [];
    while (taken.length < countMax) {
      const rated = waiting.flatMap((candidate) => {
        const find = candidate.read();
        if (find === undefined) return [];
        const { lead, origin } = candidate;
        const isKnownFile = [...facts, ...taken].some((fact) => isSameFile(fact, origin));
        const factor = isSameFile(facts[lead.from]!, origin)
          ? factors.sameFile
          : isKnownFile
            ? factors.knownFile
            : 1;
        const strength = candidate.strength * factor;
        const relevance = Math.min(1, scoreNote([listTerms(find.fact.text)], question) / 4);
        return { candidate, find, strength, rank: strength * (1 + relevance) };
      });
      const [best] = rated.sort((a, b) => b.rank - a.rank);
      if (best === undefined || best.rank < strengthMin) break;

      const { candidate, find, strength } = best;
      waiting = rated.slice(1).map((one) => one.candidate);
      known.set(find.fact.text, { ...find, strength });
      for (const part of find.parts) shown.add(part);
      taken.push({ ...find.fact, link: candidate.lead.text, clue: candidate.lead.from });
    }
    return taken;
  }

  return {
    /** Registers a fact that the question itself has found. */
    addSeed: (find: Find, strength: number) => void known.set(find.fact.text, { ...find, strength }),
    listClues: (fact: PooledFact) => recall(fact).clues.filter(({ form }) => form === undefined),

    /** Follows the facts from position `first` on, and returns at most `room` new ones. */
    async step(facts: readonly PooledFact[], first: number, room: number): Promise<readonly PooledFact[]> {
      if (first < facts.length) stepCount = room > 0 ? stepCount + 1 : Infinity;
      shown = new Set(facts.flatMap((fact) => recall(fact).parts));
      waiting.push(...(await lookUp(facts, listLeads(facts, first))));
      return takeBest(facts, Math.min(room, stepFactsMax));
    },

    /** Ends a run of steps over `facts`. A later run starts from `kept`, and may follow any other clue again. */
    finish(facts: readonly PooledFact[], kept = facts): void {
      for (const { lead, read } of waiting) {
        const find = read();
        if (find !== undefined && !sources.isPrivate(find.fact))
          drop(facts, lead, 'beyond the limits of one job');
      }
      waiting = [];
      stepCount = 0;
      for (const { link } of facts.filter((fact) => !kept.includes(fact)))
        followed.delete(link?.toLowerCase() ?? '');
    },

    /** The clues of these facts that were not followed to the end, by reason. */
    listDropped(facts: readonly PooledFact[]): ReadonlyMap<string, readonly string[]> {
      const own = dropped.filter((one) => facts.some(({ text }) => text === one.fact));
      const byReason = Map.groupBy(own, ({ reason }) => reason);
      return new Map(
        [...byReason].map(([reason, all]) => [reason, [...new Set(all.map(({ clue }) => clue))]]),
      );
    },
  };
}

function countSources(answers: readonly SourceAnswer[], clue: string): number {
  return answers.filter(
    ({ records, passageCounts }) =>
      passageCounts.get(clue) || records.some(({ identifier }) => identifier === clue),
  ).length;
}

/** The rarest clue leads furthest. */
const weigh = ({ strength }: Lead, hitCount: number) =>
  (strength * factors.step) / (1 + 0.1 * Math.log(Math.max(1, hitCount)));
