/**
 * An LLM agent as a holder of facts. It matches clues against its instructions and its folder without an LLM call, and
 * reveals only scores. When it is asked, its LLM chooses what may be passed on.
 */

import * as z from 'zod';
import type { IncomingCall } from '../../../../client/internal.ts';
import { fieldsOf } from '../../../../protocol/fields-of.ts';
import {
  type FactsCall,
  type FactsReply,
  factCharsMax,
  factsCallSchema,
  type MatchCall,
  matchCallSchema,
  poolingSkills,
  sharedMax,
} from '../../../../protocol/job/pooling.ts';
import { oneLine } from '../../../../protocol/models/fence.ts';
import {
  citePassage,
  goodScore,
  isOpenSource,
  type ScoredExcerpt,
  toWords,
} from '../../../documents/client/index.ts';
import {
  addSpending,
  errorTextOf,
  findRemainder,
  hasFurtherName,
  listNewTerms,
  listTerms,
  readNote,
  type Spending,
  scoreNote,
  strongMatch,
  type Terms,
} from '../../../jobs/job/index.ts';
import type { AgentLoop } from '../agent-loop.ts';
import { type AnswerForm, objectOf } from '../answers.ts';
import type { ModelAgentInit } from '../assemble-agent-loop.ts';
import type { CallContext } from '../call-context.ts';
import { digestJson } from '../journal.ts';
import type { Block } from '../prompt.ts';
import { chooseParagraphs, notesMax, splitNotes } from './paragraphs.ts';
import { noteChoice } from './withheld-notes.ts';

type Fact = FactsReply['facts'][number];

const offeredMax = 12;
const passagesMax = { perClue: 3, shown: 6 } as const;

/** Returns `undefined` for an agent that has nothing which a requester's search cannot find. */
export function holdFacts(loop: AgentLoop, init: ModelAgentInit) {
  const { instructions = '', documents, tools = [], memory } = init;
  const texts = splitNotes(instructions);
  if (texts.length > notesMax) {
    init.onProblem?.(
      `pools only the first ${notesMax} of its ${texts.length} notes. Share the others as a folder.`,
    );
  }
  const notes = texts.slice(0, notesMax).map((text) => ({ text, terms: readNote(text) }));
  if (notes.length === 0 && documents?.share !== 'answers') return undefined;

  /** A folder may become private at any time. */
  const findPassages = async (clue: string) =>
    documents?.share === 'answers' && isOpenSource(documents)
      ? documents.search(clue.slice(0, 2_000), { limit: passagesMax.perClue })
      : [];

  /** Without the words that have been followed already. */
  function readClues({ question, clues, own }: MatchCall): readonly Terms[] {
    const known = new Map([question, ...own].flatMap((text) => [...listTerms(text)]));
    return clues.map((clue) => listNewTerms(clue, known));
  }

  const listUnshared = ({ clues, own }: MatchCall) =>
    notes.filter(({ text }) => !clues.includes(text) && !own.includes(text));

  async function match(asked: MatchCall): Promise<number[]> {
    if (init.isPaused?.()) return [];
    const isFirst = asked.clues.length === 0;
    const clues = isFirst ? [listTerms(asked.question)] : readClues(asked);
    const unshared = listUnshared(asked).map(({ terms }) => terms);
    return Promise.all(
      clues.map(async (terms, at) => {
        const passages = await findPassages(asked.clues[at] ?? asked.question);
        const all = [...unshared, ...passages.map(({ text }) => readNote(text))];
        // The folder's own search also finds passages in other words.
        const found = isFirst && (passages[0]?.score ?? 0) >= goodScore ? strongMatch : 0;
        return Math.max(found, ...all.map((note) => scoreNote(note, terms)));
      }),
    );
  }

  async function choose(asked: FactsCall, context: CallContext): Promise<readonly Fact[]> {
    const { question, clues } = asked;
    const all = [listTerms(question), ...readClues(asked)];
    function rank<Note>(some: readonly Note[], read: (note: Note) => readonly Terms[], count: number) {
      const scored = some.map((note) => {
        const terms = read(note);
        return { note, score: Math.max(...all.map((clue) => scoreNote(terms, clue))) };
      });
      return scored.sort((a, b) => b.score - a.score).slice(0, count);
    }
    const found = (await Promise.all([question, ...clues].map(findPassages))).flat();
    const distinct = [...new Map(found.map((excerpt) => [excerpt.text, excerpt])).values()];
    const passages = rank(distinct, ({ text }) => readNote(text), passagesMax.shown);
    const offered = rank(listUnshared(asked), ({ terms }) => terms, offeredMax);
    if (passages.length + offered.length === 0) return [];
    const known: Block[] =
      clues.length === 0
        ? []
        : [
            {
              label: 'facts of other colleagues',
              text: clues.map((text, at) => `F${at + 1}: ${text}`).join('\n'),
            },
          ];
    // One LLM call handles either passages or offered facts. The kind with the better top score is chosen.
    const isFromFolder = (passages[0]?.score ?? -1) >= (offered[0]?.score ?? 0);
    const { blocks, form } = isFromFolder
      ? stateClaims(
          passages.map(({ note }) => note),
          asked,
        )
      : chooseNotes(
          offered.map(({ note }) => note.text),
          asked,
        );
    const facts = await loop.fill(
      form,
      { step: `facts ${digestJson([known, blocks])}`, blocks: [...known, ...blocks] },
      context,
    );
    const texts = isFromFolder ? [] : offered.map(({ note }) => note.text);
    noteChoice(
      loop,
      asked.job,
      texts,
      facts.map(({ text }) => text),
    );
    return facts;
  }

  async function giveFacts({ value, from, signal, trace, terms }: IncomingCall): Promise<FactsReply> {
    const { payer } = terms;
    const asked = factsCallSchema.parse(value);
    let spent: Spending = {};
    const context: CallContext = {
      id: asked.job,
      asker: from,
      request: asked.question,
      signal,
      trace,
      payer,
      left: () => findRemainder(asked.budget, spent),
      spend(used) {
        spent = addSpending(spent, used);
      },
    };
    try {
      const facts = (await choose(asked, context)).slice(0, sharedMax);
      const isUnread = documents !== undefined && facts.every(({ place }) => place === undefined);
      return { facts, spent, hasMore: isUnread || tools.length > 0 || memory !== undefined };
    } catch (error) {
      return { facts: [], spent, problem: oneLine(errorTextOf(error), 500) };
    }
  }

  return {
    /** Its part of the agent's bid. */
    async matchQuestion(question: string) {
      const [score = 0] = await match({ question, clues: [], own: [] });
      const clue = listTerms(question);
      const hasLead = notes.some(
        ({ terms }) => scoreNote(terms, clue) >= strongMatch && hasFurtherName(terms, clue),
      );
      return { match: score, ...(hasLead && { hasLead }) };
    },
    skills: {
      [poolingSkills.match]: ({ value }: IncomingCall) => match(matchCallSchema.parse(value)),
      [poolingSkills.facts]: giveFacts,
    },
  };
}

const clueNumber = z.coerce.number().int().optional().catch(undefined);
const disputesSchema = z.array(z.object({ note: z.coerce.number(), fact: clueNumber })).catch([]);
const claimsSchema = z.array(
  z.object({ fact: z.string().trim().min(1), quotation: z.string(), contradicts: clueNumber }),
);

/** The LLM counts the colleagues' facts from 1. */
const toDispute = (number: number | undefined, { clues }: FactsCall) =>
  clues[(number ?? 0) - 1] !== undefined && { disputes: number! - 1 };

function chooseNotes(notes: readonly string[], asked: FactsCall) {
  const { blocks, form } = chooseParagraphs(notes, asked.question);
  const read: AnswerForm<readonly Fact[]>['read'] = (said) => {
    const disputes = disputesSchema.parse(said.contradictions);
    return form.read(said)?.map((text) => {
      const disputed = disputes.find(({ note }) => notes[note - 1] === text)?.fact;
      return { text, ...toDispute(disputed, asked) };
    });
  };
  if (asked.clues.length === 0) return { blocks, form: { schema: form.schema, example: form.example, read } };
  const integer = { type: 'integer' };
  const contradictions = {
    type: 'array',
    items: objectOf({ note: integer, fact: integer }),
    maxItems: sharedMax,
  };
  return {
    blocks: [
      ...blocks,
      'Also choose a note that continues or contradicts a colleague’s fact on the question. If note 2 says that F5 is wrong or outdated, add {"note": 2, "fact": 5} to the contradictions.',
    ],
    form: {
      schema: objectOf({ ...fieldsOf(form.schema.properties), contradictions }),
      example: '{"notes": [1], "contradictions": []}',
      read,
    },
  };
}

/** The owner shares only answers, so the LLM's own words leave. Code drops a claim whose quotation is in no passage. */
function stateClaims(passages: readonly ScoredExcerpt[], asked: FactsCall) {
  const { question, own, clues } = asked;
  const string = { type: 'string' };
  const items = objectOf({
    quotation: string,
    fact: string,
    ...(clues.length > 0 && { contradicts: { type: 'integer' } }),
  });
  const form: AnswerForm<readonly Fact[]> = {
    schema: objectOf({ facts: { type: 'array', items, maxItems: sharedMax } }),
    example: '{"facts": [{"quotation": "up to five words of the document", "fact": "one sentence"}]}',
    read: ({ facts }) =>
      claimsSchema.safeParse(facts).data?.flatMap(({ fact, quotation, contradicts }) => {
        const words = toWords(quotation);
        const source = words.trim() && passages.find(({ text }) => toWords(text).includes(words));
        if (!source) return [];
        const { heading: _, ...passage } = source;
        const place = oneLine(citePassage(passage), 300);
        return { text: oneLine(fact, factCharsMax / 2), place, ...toDispute(contradicts, asked) };
      }),
  };
  const blocks: Block[] = [
    ...passages.map((passage) => ({ label: `your document ${citePassage(passage)}`, text: passage.text })),
    ...(own.length === 0 ? [] : [{ label: 'facts that you have given already', text: own.join('\n') }]),
    { label: 'a colleague’s question', text: question },
    'State each further fact of your documents that bears on the question or on a colleague’s fact, briefly and in your own words. Keep all names and numbers. Draw no conclusion.',
    ...(clues.length === 0
      ? []
      : ['Set "contradicts" to 5 if your fact says that F5 is wrong or outdated, and otherwise to 0.']),
  ];
  return { blocks, form };
}
