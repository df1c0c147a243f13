/**
 * The stage before a team works: the requester pools the facts that agents hold, and puts them into the brief. So every
 * lead and voter has them all, and each holder applies its permissions to the requester.
 */
import type { Agent, AttachedAgent } from '../../../../client/connection/index.ts';
import { makeId, onePerAgent, readRequesterIdentity } from '../../../../client/internal.ts';
import type { Did } from '../../../../protocol/brand.ts';
import { findRemainder, type Spending } from '../../../../protocol/budget/spending.ts';
import { AmpError } from '../../../../protocol/errors.ts';
import { countOf } from '../../../../protocol/formatting/count-of.ts';
import { isSameEnvironment } from '../../../../protocol/identity/environment.ts';
import type { Gap, PooledFact, TeamBrief } from '../../../../protocol/job/messages.ts';
import type { JobOffer } from '../../../../protocol/job/offer.ts';
import {
  factCharsMax,
  factsReplySchema,
  matchReplySchema,
  type Pooling,
  poolingSkills,
  questionCharsMax,
} from '../../../../protocol/job/pooling.ts';
import { readStandingBid } from '../../../../protocol/job/standing-bid.ts';
import { oneLine } from '../../../../protocol/models/fence.ts';
import { isPrivateJob } from '../../../../protocol/privacy/index.ts';
import type { Followed } from '../../../sources/follow/follow-sources.ts';
import { listTerms } from '../../../sources/follow/match-clue.ts';
import { type AskInit, earlierRequests } from '../requester/ask-types.ts';
import { createJobBudget } from '../requester/job-budget.ts';
import type { Pooled, Run } from '../requester/run.ts';
import { errorTextOf } from '../retry.ts';
import { describeHolders, mergeChecked } from './describe-checked.ts';
import { findSeeds, isRecruiting } from './find-seeds.ts';
import { followClues, type Holder, type Recruit, type Seed, scoreMin } from './follow-clues.ts';
import { createClueSearch } from './search-clue.ts';

/** A note that has this share of the question's words answers it, unless it has a lead. */
const coveredMin = 0.75;
const holdersMax = 1_000;
const matchLimits = { timeoutMs: 10_000, silenceMsMax: 5_000, awayMsMax: 1 } as const;
const factsLimits = { silenceMsMax: 15_000, awayMsMax: 3_000 } as const;
/** The plan and the answer. */
const reservedCalls = 2;
const gapsMax = 8;

/** Returns `undefined` if the request is not one for pooling, or at most one agent has notes on it. */
export async function poolFacts(
  run: Run,
  offers: readonly JobOffer[],
  brief: TeamBrief,
): Promise<Pooled | undefined> {
  const { agent, init } = run;
  if (!isPoolable(init) || offers.every(({ bid }) => bid?.match === undefined)) return undefined;
  const lead = offers.find((offer) => offer.agent === brief.bids[0]?.agent);
  const { followed } = await run.hooks.retrieve();
  const hasRecords = followed?.sources.hasRecords === true;
  // The lead knows its own notes, but they may be a link between two sources.
  const isColleague = ({ offer, bid }: JobOffer) =>
    bid?.match !== undefined && (offer !== lead?.offer || hasRecords || brief.facts !== undefined);
  const calls = createCalls(run, offers, brief, followed);
  const { isWanted, alone } = judgeBids(init, offers, brief);
  const colleagues = offers.filter(isColleague);
  const lacksMaterial = (brief.passages ?? brief.facts ?? followed?.weakPassages[0]) === undefined;
  if (!isWanted && (colleagues.length === 0 || lacksMaterial)) {
    return undefined;
  }
  // A guest has no calls.
  if ((await readRequesterIdentity(agent))?.identity.limits !== undefined) return undefined;
  // The question of a private job goes only to the agents that have bid on it.
  const holders = await listHolders(agent, init, offers, isPrivateJob({ team: brief }));
  const seeds = await findSeeds<Holder>(
    brief,
    calls.known,
    { holders: colleagues, match: calls.match },
    followed,
  );
  const mayLeadOn = followed?.sources.isEmpty === false && (hasRecords || alone?.[0]?.bid?.hasLead === true);
  const hasOthers =
    mayLeadOn || holders.some(({ agent: did }) => !alone?.some((offer) => offer.agent === did));
  const hasVoterWithout = init.vote !== undefined && offers.length > (alone?.length ?? 0);
  const isWorthPooling = (isWanted && (hasOthers || hasVoterWithout)) || seeds.some(isRecruiting);
  if (!isWorthPooling) return undefined;
  if (calls.countAffordable() < 1) return undefined;

  const { ofHolders, ...collected } = await collectFacts(calls, holders, seeds);
  const { facts = [] } = collected;
  followed?.search.finish(facts);
  const privateFinds = calls.readPrivateFinds(facts);
  const inJob = [...(brief.delegation?.owners ?? []), ...(privateFinds?.privateOwners ?? [])];
  return {
    ...collected,
    checked: mergeChecked(followed?.describe(facts, inJob), ofHolders),
    settled: new Set(holders.map((holder) => holder.agent).filter((did) => !calls.open.has(did))),
    privateFinds,
  };
}

/** Whether the question itself calls for pooling. `alone` are the copies of the only agent that it matches. */
function judgeBids({ vote }: AskInit, offers: readonly JobOffer[], { passages }: TeamBrief) {
  const matching = offers.filter(({ bid }) => (bid?.match ?? 0) >= scoreMin);
  const [first] = matching;
  if (first?.bid === undefined) return { isWanted: false };
  const { match, knowledge, hasLead } = first.bid;
  const isCopy = ({ offer, bid }: JobOffer) =>
    offer === first.offer && bid!.match === match && bid!.knowledge === knowledge;
  if (!matching.every(isCopy)) return { isWanted: true };
  const isAnswered = knowledge >= coveredMin || passages !== undefined;
  return { isWanted: !isAnswered || hasLead === true || vote !== undefined, alone: matching };
}

/** Earlier requests go to the holders, and after a private answer they may repeat its words. */
export function isPoolable({
  isTrial,
  each,
  folders,
  on,
  label,
  files = [],
  signal,
  conversation,
}: AskInit): boolean {
  const isPrivate = label ?? conversation?.some(({ privateOwners }) => privateOwners);
  const isSpecial = isTrial || each || folders || on || files.length > 0 || signal?.aborted || isPrivate;
  return !isSpecial;
}

/** The bidders with notes. After a broadcast with a shortlist, also the agents with notes that did not bid. */
async function listHolders(
  agent: Agent,
  init: AskInit,
  offers: readonly JobOffer[],
  isPrivate: boolean,
): Promise<Holder[]> {
  const bidders = offers.filter(({ bid }) => bid?.match !== undefined);
  if (isPrivate || (init.only ?? init.needs) !== undefined || offers.every(({ isGathered }) => isGathered)) {
    return bidders;
  }
  const { items } = await agent.askNode({ type: 'query', what: 'agents', limit: holdersMax });
  const offering = new Set(offers.flatMap((offer) => [offer.agent, offer.identity ?? offer.agent]));
  const further = onePerAgent(items as readonly AttachedAgent[])
    .filter(
      (attachedAgent) =>
        isSameEnvironment(agent, attachedAgent) && !offering.has(attachedAgent.identity ?? attachedAgent.did),
    )
    .filter(({ isOnline, bid }) => isOnline && bid && !readStandingBid(bid.labels));
  return [...bidders, ...further.map(({ did, name }) => ({ agent: did, name }))];
}

/** The fields of a job that pooling needs. A debate has only these fields. */
type PoolingRun = Pick<Run, 'agent' | 'init' | 'id' | 'budget' | 'deadlineAtMs'> &
  Partial<Pick<Run, 'machine' | 'onPooling'>>;

/** Pools the facts of these agents alone, for a question that is no job. */
export async function poolAmong(
  agent: Agent,
  members: readonly Did[],
  asked: { readonly question: string; readonly options: readonly string[]; readonly timeoutMs: number },
): Promise<Pick<Pooled, 'facts' | 'unfollowed'>> {
  if ((await readRequesterIdentity(agent))?.identity.limits !== undefined) return {};
  const holders = (await agent.listAgents(members))
    .filter(({ bid }) => bid && !readStandingBid(bid.labels))
    .map(({ did, name }) => ({ agent: did, name }));
  if (holders.length === 0) return {};
  const onProblem = () => undefined;
  const run = {
    agent,
    id: makeId(),
    budget: createJobBudget(agent, undefined, onProblem),
    init: { query: asked.question, options: [...asked.options] },
    // Pooling ends halfway to the deadline.
    deadlineAtMs: Date.now() + 2 * asked.timeoutMs,
  };
  const { ofHolders: _, ...collected } = await collectFacts(createCalls(run, [], { bids: [] }), holders);
  return collected;
}

async function collectFacts(
  calls: ReturnType<typeof createCalls>,
  holders: readonly Holder[],
  seeds?: readonly Seed<Holder>[],
) {
  const result = await followClues({ ...calls, holders }, seeds);
  const { facts, unfollowed } = result;
  const gaps = [...calls.failures.values(), ...describeUnfollowed(unfollowed, facts)].slice(0, 2 * gapsMax);
  return {
    ofHolders: describeHolders(result, calls.failures),
    ...(facts.length > 0 && { facts }),
    ...(gaps.length > 0 && { unfollowed: gaps }),
  };
}

function createCalls(run: PoolingRun, offers: readonly JobOffer[], brief: TeamBrief, followed?: Followed) {
  const { agent, init, id, budget } = run;
  const question = [earlierRequests(init), init.query, ...(init.options ?? [])]
    .join('\n')
    .trim()
    .slice(-questionCharsMax)
    .toWellFormed();
  const known = listTerms(question);
  const clueSearch = createClueSearch(followed, init, known);
  const isShown = (fact: PooledFact, did: Did) => fact.holder !== did && !clueSearch.isPrivate(fact);
  // Half of the time and of the budget stays for the answer.
  const endAtMs = (Date.now() + run.deadlineAtMs) / 2;
  const callsMax = Math.min(
    (init.budget?.calls ?? Infinity) / 2,
    (init.budget?.calls ?? Infinity) - reservedCalls,
  );
  const limit = init.budget && { ...divide(init.budget, 2), calls: callsMax };
  const failures = new Map<string, Gap & { holder: Did }>();
  /** The holders that the lead should still ask. */
  const open = new Set<string>();

  const call = ({ agent: did, name }: Holder, skill: string, value: unknown, limits: { timeoutMs: number }) =>
    agent.calls.call(
      { skill, value, isIdempotent: true, signal: init.signal, ...limits },
      {
        replicas: () => [{ did, name }],
        byMail: () => Promise.reject(new Error('its node takes no calls')),
      },
    );
  const textsOf = (facts: readonly PooledFact[]) =>
    facts.map(({ text }) => text.slice(0, factCharsMax).toWellFormed());
  const splitFacts = ({ agent: did }: Holder, facts: readonly PooledFact[]) => ({
    own: textsOf(facts.filter(({ holder }) => holder === did)),
    clues: textsOf(facts.filter((fact) => isShown(fact, did))),
  });

  function fail({ agent: did, name }: Holder, reason: string): void {
    open.add(did);
    if (init.signal?.aborted !== true) {
      failures.set(did, { text: `Asking ${name} for its notes`, reason: oneLine(reason, 500), holder: did });
    }
  }

  async function match(holder: Holder, clues: readonly PooledFact[], pooled: readonly PooledFact[]) {
    const bid = offers.find((offer) => offer.agent === holder.agent)?.bid;
    if (clues.length === 0 && bid !== undefined && init.options === undefined) return [bid.match!];
    const shown = clues.filter((clue) => !clueSearch.isPrivate(clue));
    if (failures.has(holder.agent) || (clues.length > 0 && shown.length === 0)) return [];
    const value = { question, clues: textsOf(shown), own: splitFacts(holder, pooled).own };
    try {
      const scores = matchReplySchema.parse(
        (await call(holder, poolingSkills.match, value, matchLimits)) ?? [],
      );
      return clues.length === 0 ? scores : clues.map((clue) => scores[shown.indexOf(clue)] ?? 0);
    } catch (error) {
      // An agent that is offline or has no notes is no holder.
      const hasNotStarted = error instanceof AmpError && error.facts.outcome === 'not-started';
      if (!hasNotStarted) {
        fail(holder, errorTextOf(error));
      }
      return [];
    }
  }

  async function ask(holder: Holder, pooled: readonly PooledFact[], count: number): Promise<PooledFact[]> {
    const { name: by, agent: did } = holder;
    const share = { ...divide(findRemainder(limit ?? {}, budget.spent()), count), calls: 1 };
    const value = { question, ...splitFacts(holder, pooled), job: id, budget: limit ? share : {} };
    const timeoutMs = Math.max(1, Math.round(endAtMs - Date.now()));
    run.machine?.bidding.names.set(did, by);
    try {
      const given = await call(holder, poolingSkills.facts, value, { ...factsLimits, timeoutMs });
      const { facts, spent, problem, hasMore } = factsReplySchema.parse(given);
      budget.noteSpent(did, spent);
      if (problem !== undefined) fail(holder, problem);
      else if (hasMore === true) open.add(did);
      const others = [...pooled.keys()].filter((at) => isShown(pooled[at]!, did));
      return facts.map(({ disputes: clue, ...fact }) => {
        const disputes = others[clue ?? -1];
        return { ...fact, by, holder: did, ...(disputes !== undefined && { disputes }) };
      });
    } catch (error) {
      const hasNotStarted = error instanceof AmpError && error.facts.outcome === 'not-started';
      if (!hasNotStarted) budget.noteSpent(did, share);
      fail(holder, errorTextOf(error));
      return [];
    }
  }

  function countAffordable(): number {
    if (init.signal?.aborted === true || Date.now() >= endAtMs) return 0;
    const { tokens = 1, cost = 1, calls = Infinity } = findRemainder(limit ?? {}, budget.spent());
    return tokens > 0 && cost > 0 ? Math.floor(calls) : 0;
  }

  function onRecruited({ name }: Holder, clue: PooledFact | undefined): void {
    const reason = clue ? `, because ${clue.by} says: ${oneLine(clue.text, 100)}` : '';
    init.onActivity?.(`Asking ${name} for its notes${reason}`);
    init.onJudging?.(name, `is asked for its notes${reason}`);
  }

  function onRound(pooling: Pooling): void {
    if (!isPrivateJob({ team: brief }) && !pooling.facts.some(clueSearch.isPrivate)) run.onPooling?.(pooling);
  }

  return { ...clueSearch, match, ask, countAffordable, onRecruited, onRound, known, failures, open };
}

function divide({ tokens, cost }: Spending, count: number): Spending {
  return {
    ...(tokens !== undefined && { tokens: Math.floor(tokens / count) }),
    ...(cost !== undefined && { cost: cost / count }),
  };
}

function describeUnfollowed(recruits: readonly Recruit<Holder>[], facts: readonly PooledFact[]): Gap[] {
  const byClue = [...Map.groupBy(recruits, ({ clue }) => clue)];
  const reason = 'the job reached its limit of facts, LLM calls or time';
  return [
    ...byClue.slice(0, gapsMax).map(([clue, own]) => {
      const from = clue === undefined ? 'the question' : `“${oneLine(facts[clue]!.text, 200)}”`;
      const names = oneLine(own.map(({ holder }) => holder.name).join(', '), 200);
      return { text: `Following ${from} to ${names}`, reason };
    }),
    ...(byClue.length > gapsMax
      ? [{ text: `Following ${countOf(byClue.length - gapsMax, 'more clue')}`, reason }]
      : []),
  ];
}

/** The brief with the facts. The owner of a private folder has given none, so its lead still asks it. */
export function withFacts(brief: TeamBrief, { settled, facts, unfollowed, checked }: Pooled): TeamBrief {
  const isSettled = (did: string) =>
    settled.has(did) && !brief.delegation?.owners.some((owner) => owner.agent === did);
  const bids = brief.bids.map((bid) => (isSettled(bid.agent) ? { ...bid, isPooled: true } : bid));
  return {
    ...brief,
    ...(facts && { facts }),
    ...(unfollowed && { unfollowed }),
    ...(checked && { checked }),
    bids,
  };
}
