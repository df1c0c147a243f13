/**
 * An expert whose words come from a language model. It offers what it can do, waits for what its part rests on, writes
 * its part, reads the others' and answers what they say about its own. Each step begins with a prompt made of
 * the job as it stands.
 */

import { listSubrequests, wordSimilarity } from '../../protocol/attention/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import { oneLine } from '../../protocol/fence.ts';
import type { Contribution, JobConcern } from '../../protocol/job/job-view.ts';
import type { Agent, FoundSkill } from '../connection/index.ts';
import {
  type Action,
  BudgetUsedUp,
  type Expert,
  type Intent,
  type Offer,
  type Situation,
  type Verdict,
} from '../job/index.ts';
import type { AgentLoop } from './agent-loop.ts';
import { judgementForm, reviewForm } from './answers.ts';
import type { ModelAgentInit } from './assemble-agent-loop.ts';
import { callContextForIntent, callContextForJob, type JobCallContext } from './job-call-context.ts';
import {
  canBeShown,
  describeConcern,
  describeContributions,
  describeParts,
  describeRequest,
  lineAfter,
  signalWords,
  textOf,
} from './job-prompt.ts';
import { digestJson } from './journal.ts';
import { findPart, holdPart, isHeldByOther, listComing, partIdOf } from './part-order.ts';
import type { Block } from './prompt.ts';
import { withSharedSteps } from './shared-steps.ts';

/** What one agent remembers of one job. */
interface JobMemory {
  /** Parts that its own rests on, as its model says. */
  waitFor: readonly string[];
  /** Calls that brought the job no nearer to its end: to wait, to object, to write anew, or that failed. */
  detourCount: number;
}

/**
 * After so many detours it leaves the job as it is: agents that are never content would call their models without end.
 * Judgement: a part that waits once, and three rounds of changes.
 */
const revisionsMax = 4;
/** Each grant is half of what is left: three cover most of it. */
const furtherGrantsMax = 2;
/** When to look again at what another agent claimed, ms: as long as a claim lasts. */
const claimedMs = 10_000;
/** When others are nearer to a request by this factor, it is plainly theirs, and worth no call. Judgement. */
const nearerFactor = 3;
/** From this similarity on the model is asked, whoever else is nearer. Judgement: a lost part costs more than a call. */
const nearMin = 0.15;
/** Agents that are compared. */
const comparedMax = 20;
/** Texts in one search. */
const subrequestsMax = 8;
/** Contributions that a text can refer to. */
const referencesMax = 64;

/** Make an expert for `agent`, to be run by `runExpert`. */
export function createLlmExpert(agent: Agent, agentLoop: AgentLoop, init: ModelAgentInit): Expert {
  const { provides = init.can, requires = [], similarity = wordSimilarity } = init;
  const own = partIdOf(provides);

  function memoryOf({ view }: Situation): JobMemory {
    return agentLoop.journal.load(`job ${view.goalId}`) ?? { waitFor: [], detourCount: 0 };
  }

  function canRevise(situation: Situation): boolean {
    return memoryOf(situation).detourCount < revisionsMax;
  }

  function countRevision(situation: Situation, waitFor: readonly string[] = []): void {
    const before = memoryOf(situation);
    const memory = { waitFor: [...before.waitFor, ...waitFor], detourCount: before.detourCount + 1 };
    agentLoop.journal.save(`job ${situation.view.goalId}`, memory);
    if (memory.detourCount === revisionsMax)
      init.onProblem?.(
        `waited, objected, wrote anew or failed ${revisionsMax} times in one job, and leaves the rest as it is`,
      );
  }

  /** A failure counts as a detour. */
  async function think<T>(
    situation: Situation,
    use: (callContext: JobCallContext) => Promise<T>,
  ): Promise<T> {
    const callContext = callContextForJob(situation, agentLoop.journal, init.onNote);
    try {
      return await use(callContext);
    } catch (error) {
      if (error instanceof AmpError && error.facts.isAskers === true)
        throw askForMore(situation, String(error.facts.figures));
      if (!isBusy(error)) countRevision(situation);
      throw error;
    }
  }

  /** A grant is only a share of the job's budget. The next try gets a new one, and goes on where this one stopped. */
  function askForMore({ view }: Situation, figures: string): Error {
    const count = (agentLoop.journal.load<number>(`grants ${view.goalId}`) ?? 0) + 1;
    agentLoop.journal.save(`grants ${view.goalId}`, count);
    if (count > furtherGrantsMax) return new BudgetUsedUp(`its share for the next call, in ${figures}`);
    return new Error('Its share of the asker’s budget is used up: it asks for another.');
  }

  function write(step: string, blocks: readonly Block[], situation: Situation): Promise<string> {
    return think(situation, async (callContext) => {
      const writeFor = (one: JobCallContext, earlier: readonly Block[] = []) =>
        agentLoop.write({ step, blocks: [...blocks, ...earlier], onText: one.onText }, one);
      const isShared =
        init.checkpoints === 'shared' && !situation.mine.some((one) => one.meets.includes(own));
      const text = await (isShared
        ? withSharedSteps({ situation, part: own, callContext }, writeFor)
        : writeFor(callContext));
      if (Object.values(signalWords).every((word) => lineAfter(word, text) === undefined))
        agentLoop.remember(text, callContext);
      return text;
    });
  }

  async function judge(intent: Intent): Promise<Offer | undefined> {
    if (init.isPaused?.() || (await isClearlyOutOfScope(intent.query))) return undefined;
    const files = intent.files.map((file) => oneLine(file.name, 100)).join(', ');
    const blocks = [
      { label: 'the request', text: intent.query, sender: { did: intent.asker } },
      ...(files === '' ? [] : [{ label: 'its files', text: files }]),
      'Does this request need what you can do? Say no when it is the work of another trade.',
    ];
    const thought = { step: `judge ${own}`, blocks, isSimple: true };
    const { isFit, confidence, offer } = await agentLoop.fill(
      judgementForm,
      thought,
      callContextForIntent(intent, agentLoop.journal),
    );
    if (!isFit) return undefined;
    const part = { id: own, text: oneLine(provides, 1_000) };
    return {
      confidence,
      offer: oneLine(offer, 300) || init.can,
      provides: [part],
      reads: intent.files.filter(canBeShown),
    };
  }

  /** The request as a whole, and each thing that it lists. A node compares only the beginning of a long one. */
  async function isClearlyOutOfScope(query: string): Promise<boolean> {
    const wishes = [...new Set([query, ...listSubrequests(query)])];
    if (query.length > 1_000 || wishes.length > subrequestsMax) return false;
    const found = await agent.discover(wishes, { limit: comparedMax, similarityMin: 0 });
    return found.every(areOthersNearer);
  }

  function areOthersNearer({ hits }: FoundSkill): boolean {
    const nearest = (some: typeof hits): number => Math.max(0, ...some.map((one) => one.factors.similarity));
    const mine = hits.filter((one) => one.agent === agent.did);
    // Who is missing from a full list may be as near as the last on it.
    const own = nearest(mine.length === 0 && hits.length >= comparedMax ? hits.slice(-1) : mine);
    return own < nearMin && own * nearerFactor < nearest(hits);
  }

  /** Parts that its own rests on: as its author says, by meaning, and as its model said. */
  function listGround(situation: Situation): readonly string[] {
    const { requirements, providers } = situation.view;
    const promised = requirements.filter(({ id }) => id !== own && providers.has(id));
    return [
      ...requires.flatMap((text) => findPart(text, promised, similarity) ?? []),
      ...memoryOf(situation).waitFor,
    ];
  }

  /** Its own part; and what another requires and nobody promised, if its author says that it provides the same. */
  function listMet({ view }: Situation): readonly string[] {
    const wanted = view.requirements.filter(
      ({ id, state }) => id !== own && state === 'open' && !view.providers.has(id),
    );
    const same = init.provides === undefined ? undefined : findPart(init.provides, wanted, similarity);
    return same === undefined ? [own] : [own, same];
  }

  async function contribute(situation: Situation): Promise<readonly Action[]> {
    const mine = situation.mine.findLast((one) => one.meets.includes(own));
    if (mine !== undefined) return keepUp(mine, situation);
    await situation.sayBlocked([own], listMissing(situation));
    if (!isPartDue(situation)) return [];
    if (!isHeldByOther(own, situation) && (await situation.announce([own])))
      return writePart(situation).finally(holdPart(own, situation));
    // Another of the same trade is at it; it may come to nothing.
    situation.lookAgainIn(claimedMs);
    return [];
  }

  /** What its part rests on and is still to come. */
  function listMissing(situation: Situation): readonly string[] {
    const waitFor = listGround(situation);
    return listComing(own, situation).filter((id) => waitFor.includes(id));
  }

  /** Nobody made it yet, and nothing is missing to begin. When another of the same trade was first, this one is in reserve. */
  function isPartDue(situation: Situation): boolean {
    const isMade = situation.standing.some((one) => one.meets.includes(own));
    return !isMade && listMissing(situation).length === 0;
  }

  async function writePart(situation: Situation): Promise<readonly Action[]> {
    const coming = canRevise(situation) ? listComing(own, situation) : [];
    const parts = situation.standing.filter((one) => one.meets.length > 0);
    const content = await write(
      `part ${memoryOf(situation).waitFor.length}`,
      [
        ...(await describeRequest(situation)),
        describeParts(situation, own),
        ...describeContributions(parts),
        `Write your part, ${own}: the text itself, in Markdown, in the language of the request. Build on what stands and do not repeat it. Make up no facts and no figures.`,
        ...(coming.length === 0
          ? []
          : [
              `If your part rests on a part that is promised and not there yet, answer only with one line: ${signalWords.wait} and the ids of such parts.`,
            ]),
        `If you cannot do your part at all, answer only with one line: ${signalWords.cannot} and why.`,
      ],
      situation,
    );
    const why = lineAfter(signalWords.cannot, content);
    if (why !== undefined) {
      await situation.giveUp([own], `says that it cannot do it: ${why}`);
      return [];
    }
    const awaited = lineAfter(signalWords.wait, content);
    if (awaited !== undefined && coming.length > 0) {
      const named = coming.filter((id) => awaited.includes(id));
      countRevision(situation, named.length > 0 ? named : coming);
      await situation.sayBlocked([own], listMissing(situation));
      return [];
    }
    if (awaited !== undefined) {
      // Nothing is to come any more: it is asked anew, and its line is no part of the answer.
      countRevision(situation, [own]);
      throw new Error(`The model waits for what is not to come: "${oneLine(awaited, 100)}".`);
    }
    const meets = listMet(situation);
    const ground = parts.filter((one) => one.meets.some((id) => listGround(situation).includes(id)));
    const references = ground.map((one) => one.id).slice(-referencesMax);
    const parent = references.at(-1);
    return [
      parent === undefined
        ? { type: 'proposal', content, meets }
        : { type: 'build_on', content, meets, parent, references },
    ];
  }

  /** Others revised what one's own text rests on: write it anew, or say that it stays. */
  async function keepUp(mine: Contribution, situation: Situation): Promise<readonly Action[]> {
    const news = listNews(mine, situation);
    if (news.length === 0) return [];
    const seen = news.map((one) => one.id);
    const text = canRevise(situation)
      ? await rewrite(mine, situation, [
          ...describeContributions(news),
          `These contributions were revised since you wrote your text. If it can stay as it is, answer only with one line: ${signalWords.unchanged}. Otherwise write the whole text anew.`,
        ])
      : signalWords.unchanged;
    if (lineAfter(signalWords.unchanged, text) === undefined) return [revisionOf(mine, text, seen)];
    await situation.confirm(mine.id, seen);
    return [];
  }

  /** Out of patience it says nothing, and its text stays as it is. */
  async function resolve(concern: JobConcern, situation: Situation): Promise<readonly Action[]> {
    const mine = situation.mine.find((one) => concern.about.includes(one.id));
    if (mine === undefined || !canRevise(situation)) return [];
    const news = listNews(mine, situation);
    const text = await rewrite(mine, situation, [
      ...describeContributions(news),
      describeConcern(concern, situation),
      'Write your whole text anew, so that it answers this concern. Keep what is right.',
    ]);
    const seen = news.map((one) => one.id);
    return [{ ...revisionOf(mine, text, seen), concern: concern.id }];
  }

  async function rewrite(mine: Contribution, situation: Situation, task: readonly Block[]): Promise<string> {
    countRevision(situation);
    const text = { label: 'your text', text: textOf(mine.content) };
    return write(
      `rewrite ${mine.id} ${digestJson(task)}`,
      [...(await describeRequest(situation)), text, ...task],
      situation,
    );
  }

  async function review(contribution: Contribution, situation: Situation): Promise<Verdict | undefined> {
    if (contribution.meets.length === 0 || !canRevise(situation)) return undefined;
    if (isPartDue(situation)) {
      // Others may wait for it: one's own part comes first.
      situation.lookAgainIn(0);
      return undefined;
    }
    const before = situation.view.contributions.find((one) => one.supersededBy === contribution.id);
    const isOthersWish = before !== undefined && before.changeWantedBy.length > 0;
    // It was good enough before: whoever wanted it changed judges the change.
    if (isOthersWish && before.acceptedBy.includes(situation.self)) return undefined;
    const blocks = [
      ...(await describeRequest(situation)),
      ...describeContributions([contribution]),
      'Judge this contribution by what you can do. "accept" it when it is good enough, ask for a "change" when something is wrong or missing, raise a "concern" when it may stand but carries a risk, each with one sentence why, and say "none" when it is not yours to judge.',
    ];
    const [opinion] = await think(situation, (callContext) =>
      agentLoop.fill(reviewForm, { step: `review ${contribution.id}`, blocks }, callContext),
    );
    if (opinion?.verdict === 'concern' && opinion.why !== '') {
      countRevision(situation);
      const about = { parent: contribution.id, references: [contribution.id] };
      await situation.space?.post({ type: 'concern', content: opinion.why, severity: 'should', ...about });
    }
    if (opinion?.verdict === 'accept') return { verdict: 'accept' };
    if (opinion?.verdict !== 'change' || opinion.why === '') return undefined;
    countRevision(situation);
    return { verdict: 'change', why: opinion.why };
  }

  return { judge, contribute, resolve, review };
}

/** The server named a time to come back: it works, and the call is not lost. */
function isBusy(error: unknown): boolean {
  return error instanceof AmpError && error.facts.retryAfterMs !== undefined;
}

function revisionOf(mine: Contribution, content: string, seen: readonly string[]): Action {
  const references = [...new Set([...mine.references, ...seen])].slice(-referencesMax);
  return { type: 'revise', supersedes: mine.id, content, meets: mine.meets, references };
}

/** What took the place of something that `mine` refers to, and was not looked at yet. */
function listNews(mine: Contribution, { view, standing, self }: Situation): readonly Contribution[] {
  const confirmed = view.confirmations.flatMap((one) =>
    one.author === self && one.contribution === mine.id ? one.on : [],
  );
  const known = new Set([...mine.references, ...confirmed]);
  const replaced = new Set(
    view.contributions.filter((one) => known.has(one.id)).map((one) => one.supersededBy),
  );
  return standing.filter((one) => one.author !== self && replaced.has(one.id) && !known.has(one.id));
}
