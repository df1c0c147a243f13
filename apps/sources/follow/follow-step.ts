/**
 * One step of following clues through the sources: it looks up the clues of new facts everywhere, and returns the most
 * promising results. The others wait for a later step.
 */
import type { PooledFact } from '../../../protocol/job/messages.ts';
import { hasWhole, identifiersMax, toTemplate } from '../../../protocol/sources/index.ts';
import { toBriefed } from '../../documents/client/index.ts';
import { narrowToRows, type SourceAnswer } from '../client/index.ts';
import {
  type Find,
  findInPassage,
  findInRecords,
  isLongDocument,
  isSameFile,
  isShortNote,
  keyOf,
} from './find.ts';
import { findVariables } from './find-variables.ts';
import {
  countHits,
  filesMax,
  hasValue,
  hitsMax,
  isRecurringDetail,
  isRepeatedCell,
  isRow,
  isWord,
  listHits,
  refersTo,
  selectRecords,
  selectRelated,
} from './judge-clue.ts';
import { type Clue, listClues, noteCharsMax } from './list-clues.ts';
import { listFurtherNames, listTerms } from './match-clue.ts';
import type { JobSources } from './open-sources.ts';

/** Facts that one step adds. Few, so that a long chain fits before its side branches do. */
const stepFactsMax = 3;
const stepsMax = 8;
const guessesMax = 2;
/** A result inherits its fact's strength, times these factors. */
const factors = {
  step: 0.95,
  identifier: 1,
  compound: 0.8,
  value: 0.7,
  phrase: 0.7,
  guess: 0.55,
  sameFile: 0.4,
  knownFile: 0.6,
} as const;
const strengthMin = 0.12;

interface Lead extends Clue {
  /** The position of the fact that has it. */
  readonly from: number;
  readonly strength: number;
}

interface CountedLead extends Lead {
  readonly hits: ReturnType<typeof countHits>;
  readonly isValue: boolean;
  readonly isRecurring: boolean;
}

interface Candidate {
  readonly lead: Lead;
  readonly origin: Pick<PooledFact, 'by' | 'file'>;
  readonly strength: number;
  /** The candidate shares only wording with its fact, which may be chance. */
  readonly isGuess: boolean;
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
  /** The sources that a fact's label kept its clues from, by its text. */
  const closed = new Map<string, readonly string[]>();
  let shown = new Set<string>();
  let waiting: Candidate[] = [];
  let stepCount = 0;
  const guesses = new Set<string>();
  /** Only the first run discards the guesses that lead nowhere. */
  let mayGuess = true;

  function recall(fact: PooledFact) {
    if (!known.has(fact.text)) known.set(fact.text, { ...findInPassage(fact, question), strength: 1 });
    return known.get(fact.text)!;
  }

  function drop(facts: readonly PooledFact[], { from, text, kind }: Lead, reason: string): void {
    // Most names are ordinary words, and nobody expects them to lead anywhere.
    if (kind === 'identifier' || kind === 'compound') {
      dropped.push({ fact: facts[from]!.text, clue: text, reason });
    }
  }

  /** The name is empty for a fact whose clues may go to every source. */
  const nameConfinement = (fact: PooledFact) =>
    sources
      .confinementOf(fact)
      .map(({ agent }) => `${agent} `)
      .join('');

  function listLeads(
    facts: readonly PooledFact[],
    first: number,
    isWanted: (clue: Clue, from: number) => boolean,
  ): Lead[] {
    const all = facts.flatMap((fact, from) => {
      if (from < first) return [];
      const { clues, strength, focus } = recall(fact);
      return clues
        .filter((clue) => isWanted(clue, from))
        .map((clue) => ({
          ...clue,
          from,
          strength: strength * focus * factors[clue.kind],
        }));
    });

    const leads: Lead[] = [];
    for (const lead of all.sort(
      (a, b) => Number(!b.isFreeText) - Number(!a.isFreeText) || b.strength - a.strength,
    )) {
      const word = lead.text.toLowerCase();
      const key = `${nameConfinement(facts[lead.from]!)}${word}`;
      // Free text reaches few sources, so another clue with its words is still followed.
      const ownKey = lead.isFreeText ? `${key} (free text)` : key;
      if ([word, key, ownKey].some((spelling) => followed.has(spelling)) || hasWhole(questionText, word)) {
        continue;
      }
      if (leads.length < identifiersMax && lead.strength >= strengthMin && stepCount <= stepsMax) {
        followed.add(ownKey);
        leads.push(lead);
      } else drop(facts, lead, 'beyond the limits of one job');
    }
    return leads;
  }

  /** A clue has the label of its fact. */
  async function lookUp(facts: readonly PooledFact[], leads: readonly Lead[]): Promise<Candidate[]> {
    const byLabel = Map.groupBy(leads, ({ from }) => nameConfinement(facts[from]!));
    const searchesByLabel = [...byLabel.values()].map(async (all) => {
      const label = sources.confinementOf(facts[all[0]!.from]!);
      const followedClues = label.length === 0 ? await dropCommon(facts, all) : all;
      if (followedClues.length === 0) return [];
      const identifiers = followedClues.map(({ text }) => text);
      const skipsDiffsFor = followedClues.filter(isWord).map(({ text }) => text);
      // The wording of a guess is not worth reading every log and table.
      const skipsRecords = followedClues.every(
        ({ kind, from }) => kind === 'phrase' && guesses.has(facts[from]!.text),
      );
      const skipsLogs = followedClues.every(({ isFreeText }) => isFreeText);
      const answers = await sources.ask(
        { kind: 'lookup', identifiers, skipsDiffsFor, skipsRecords, skipsLogs },
        false,
        label,
      );
      const names = await sources.nameClosed(label);
      for (const { from } of followedClues) closed.set(facts[from]!.text, names);

      // The data of a private source must not decide what an open job shows, not even as a count.
      const open = answers.filter(
        (answer) => label.some(({ agent }) => agent === answer.owner) || !sources.isConfined(answer),
      );
      const words = followedClues.filter(
        ({ kind, text, isFreeText }) =>
          kind === 'phrase' && !isFreeText && countHits(open, text).files <= filesMax,
      );
      const values = await findVariables(
        sources,
        words.map(({ text }) => text),
        open,
      );
      return followedClues
        .filter((lead) => !isRepeatedCell(lead, recall(facts[lead.from]!), open))
        .flatMap((lead) => {
          const openHits = countHits(open, lead.text);
          if (openHits.passages > hitsMax[lead.kind]) drop(facts, lead, 'too common in the documents');
          const isRecurring = isRecurringDetail(lead, recall(facts[lead.from]!), open);
          return answers.flatMap((answer) => {
            const hits = open.includes(answer) ? openHits : countHits([...open, answer], lead.text);
            const judged = { ...lead, hits, isRecurring, isValue: values.has(lead.text) };
            return [...listPassages(facts, judged, answer), ...listRecords(facts, judged, answer)];
          });
        });
    });
    return (await Promise.all(searchesByLabel)).flat();
  }

  /** The indexes of the open documents count a word at once, whereas logs and histories must be read for it. */
  async function dropCommon(facts: readonly PooledFact[], leads: readonly Lead[]): Promise<readonly Lead[]> {
    const identifiers = leads.filter(({ kind }) => kind !== 'identifier').map(({ text }) => text);
    if (!sources.hasRecords || identifiers.length === 0) return leads;

    const answers = await sources.askOpenDocuments(identifiers);
    const common = leads.filter(({ text }) => countHits(answers, text).passages > filesMax);
    for (const lead of common) drop(facts, lead, 'too common in the documents');
    return leads.filter((lead) => !common.includes(lead));
  }

  function listPassages(facts: readonly PooledFact[], lead: CountedLead, answer: SourceAnswer): Candidate[] {
    const { text: link, kind, hits } = lead;
    const count = kind === 'identifier' ? hits.passages : hits.texts;
    if (count > hitsMax[kind]) return [];

    return answer.passages
      .filter((passage) => passage.link === link)
      .flatMap((passage) => {
        const fact = { ...narrowToRows(toBriefed(passage), link), link };
        const isKnown = () =>
          shown.has(fact.text) || shown.has(passage.text) || facts[lead.from]!.text.includes(fact.text);
        const read = () => (isKnown() ? undefined : findInPassage(fact, question));
        const isCell =
          fact.isRecord && listClues(fact.text.split('\n').at(-1)!, 'row').some(({ text }) => text === link);
        const isGuess = kind !== 'identifier' && !/[./]/.test(link) && !isCell;
        const isPhraseInNote = () => link.includes(' ') && isShortNote(fact);
        if (lead.isFreeText && isGuess && !isPhraseInNote()) return [];
        // A manual has most words somewhere.
        if (isGuess && sources.hasRecords && /^\p{L}+$/u.test(link) && isLongDocument(fact) && count > 2) {
          return [];
        }
        return { lead, origin: fact, strength: weigh(lead, count), isGuess, read };
      });
  }

  function listRecords(facts: readonly PooledFact[], lead: CountedLead, answer: SourceAnswer): Candidate[] {
    const parent = recall(facts[lead.from]!);
    const templates = new Set(parent.parts.map(toTemplate));

    return listHits(answer, lead.text).flatMap((all) => {
      const { file, isLog, count = all.length } = all[0]!;
      const origin = { by: answer.name, file };
      // Within one file, only an identifier or a foreign key links two records. A shared status or word does not.
      const needsKey = lead.kind !== 'identifier' && isSameFile(parent.fact, origin);
      const related = needsKey
        ? all.filter((record) => refersTo(record, parent, lead.text))
        : selectRelated(lead, parent, answer, all);
      if (related.length === 0) return [];
      const records = selectRecords(lead, parent, related, lead.hits);
      if (records.length === 0) {
        if (!sources.isPrivate(answer) || answer.owner === parent.fact.owner) {
          drop(facts, lead, `too common in ${answer.name}`);
        }
        return [];
      }

      // Lines of the same kind in the same log are about other requests that share a host or a user.
      const isSibling = (text: string) =>
        isSameFile(parent.fact, origin) && count > 2 && templates.has(toTemplate(text));
      function read(): Find | undefined {
        const fresh = records.filter(({ text }) => !shown.has(keyOf(text)) && !isSibling(text));
        return fresh.length === 0 ? undefined : findInRecords(answer, fresh, question);
      }
      const isValue = (isLog && lead.isValue) || records.some((record) => hasValue(record, lead.text));
      const isValueInRow = () => isValue && isRow(all[0]!);
      if (lead.isFreeText && !isValueInRow()) return [];
      // Large tables and histories have most words somewhere.
      const isLoneWord = lead.kind === 'phrase' && !isValue && !isLog && !lead.text.includes(' ');
      if (isLoneWord && (lead.hits.texts > 2 || isRow(all[0]!))) return [];
      return {
        lead,
        origin,
        strength: weigh(lead, count),
        isGuess: lead.kind === 'phrase' && !isValue,
        read,
      };
    });
  }

  /** For each fact: the records that have one of its phrases as a value, and the texts that share the most words. */
  function choosePhrases(candidates: readonly Candidate[]): Candidate[] {
    const fresh = candidates.flatMap((candidate) => {
      const fact = candidate.read()?.fact;
      return fact === undefined ? [] : { ...candidate, fact };
    });
    const groups = Map.groupBy(fresh, ({ lead, fact }) => `${lead.from} ${sources.isConfined(fact)}`);

    return [...groups.values()].flatMap((own) => {
      // A cell that has only one word of a longer name is about something else.
      const isPartOfName = ({ lead, fact }: (typeof own)[number]) =>
        own.some((other) => hasWhole(other.lead.text, lead.text) && !hasWhole(fact.text, other.lead.text));
      const sure = own.filter((clue) => !clue.isGuess && !isPartOfName(clue));
      if (!mayGuess) return sure;

      const others = own.filter(({ isGuess, fact }) => isGuess && (sure.length === 0 || isShortNote(fact)));
      const best = [...Map.groupBy(others, ({ fact }) => fact.text).values()]
        .map((same) => ({
          ...same.at(-1)!,
          words: new Set(same.flatMap(({ lead }) => lead.text.split(' '))).size,
        }))
        .filter(({ words, fact }) => words > 1 || fact.text.length <= noteCharsMax)
        .sort((a, b) => b.words - a.words || b.strength - a.strength)
        .filter(
          ({ words, lead }, _, [first]) => words === first!.words || hasWhole(first!.fact.text, lead.text),
        );
      return [...sure, ...best.slice(0, guessesMax)];
    });
  }

  function isNameInNote(word: string, fact: PooledFact): boolean {
    return isShortNote(fact) && listFurtherNames(fact.text, question).includes(word);
  }

  function takeBest(facts: readonly PooledFact[], countMax: number): PooledFact[] {
    const taken: PooledFact[] = [];
    while (taken.length < countMax) {
      const rated = waiting.flatMap((candidate) => {
        const find = candidate.read();
        if (find === undefined) return [];
        const { lead, origin } = candidate;
        const isKnownFile = [...facts, ...taken].some((fact) => isSameFile(fact, origin));
        let factor: number = 1;
        if (isSameFile(facts[lead.from]!, origin)) factor = factors.sameFile;
        else if (isKnownFile) factor = factors.knownFile;

        // Two short notes seldom share a rare name, or several words in a row, by chance.
        const isTelling = /[ \d-]/.test(lead.text) || isNameInNote(lead.text, facts[lead.from]!);
        const doubt = isShortNote(find.fact) && isTelling ? 1 : factors.guess;
        const strength = candidate.strength * factor * (candidate.isGuess ? doubt : 1);
        return { candidate, find, strength };
      });
      const [best] = rated.sort((a, b) => b.strength - a.strength);
      if (best === undefined || best.strength < strengthMin) break;

      const { candidate, find, strength } = best;
      waiting = rated.slice(1).map((rating) => rating.candidate);
      sources.inherit(find.fact, sources.labelOf(facts[candidate.lead.from]!));
      known.set(find.fact.text, { ...find, strength });
      for (const part of find.parts) shown.add(keyOf(part));
      if (candidate.isGuess) guesses.add(find.fact.text);
      taken.push({ ...find.fact, link: candidate.lead.text, clue: candidate.lead.from });
    }
    return taken;
  }

  return {
    /** Registers a fact that the question itself has found. */
    addSeed: (find: Find, strength: number) => void known.set(find.fact.text, { ...find, strength }),
    listClues: (fact: PooledFact) => recall(fact).clues.filter(({ kind }) => kind !== 'phrase'),
    recall,
    isGuess: ({ text }: PooledFact) => guesses.has(text),

    /** Follows the facts from position `first` on, and returns at most `room` new ones. */
    async step(facts: readonly PooledFact[], first: number, room: number): Promise<readonly PooledFact[]> {
      if (first < facts.length) stepCount = room > 0 ? stepCount + 1 : Infinity;
      shown = new Set(facts.flatMap((fact) => recall(fact).parts.map(keyOf)));
      const exact = await lookUp(
        facts,
        listLeads(facts, first, ({ kind }) => kind !== 'phrase'),
      );

      const leading = new Set(
        exact.filter((candidate) => !candidate.isGuess && candidate.read()).map(({ lead }) => lead.from),
      );
      const phrases = listLeads(facts, first, ({ kind, isFreeText }, from) => {
        const isFromGuess = () => isFreeText && guesses.has(facts[from]!.text);
        return kind === 'phrase' && !leading.has(from) && !isFromGuess();
      });
      const alike = mayGuess || sources.hasRecords ? await lookUp(facts, phrases) : [];
      waiting.push(...exact, ...choosePhrases(alike));
      return takeBest(facts, Math.min(room, stepFactsMax));
    },

    /** Ends a run of steps over `facts`. A later run starts from `kept`, and may follow any other clue again. */
    finish(facts: readonly PooledFact[], kept = facts): void {
      for (const { lead, read } of waiting) {
        const find = read();
        if (find !== undefined && !sources.isPrivate(find.fact)) {
          drop(facts, lead, 'beyond the limits of one job');
        }
      }
      waiting = [];
      stepCount = 0;
      mayGuess = false;
      for (const { link } of facts.filter((fact) => !kept.includes(fact))) {
        followed.delete(link?.toLowerCase() ?? '');
      }
    },

    listClosed: (facts: readonly PooledFact[]) => facts.flatMap(({ text }) => closed.get(text) ?? []),
    /** The clues of these facts that were not followed to the end, by reason. */
    listDropped(facts: readonly PooledFact[]): ReadonlyMap<string, readonly string[]> {
      const own = dropped.filter((clue) => facts.some(({ text }) => text === clue.fact));
      const byReason = Map.groupBy(own, ({ reason }) => reason);
      return new Map(
        [...byReason].map(([reason, all]) => [reason, [...new Set(all.map(({ clue }) => clue))]]),
      );
    },
  };
}

/** The rarest clue leads furthest. */
const weigh = ({ strength }: Lead, hitCount: number) =>
  (strength * factors.step) / (1 + 0.1 * Math.log(Math.max(1, hitCount)));
