/**
 * Work for whoever asks, however they chose this agent: by an award (`requestTask`), by bids (`callForProposals`), for a
 * team (`formCoalition`), or by a handoff. One handler does it all and is not told the difference.
 *
 * @example
 * serveWork(agent, { work: async ({ content, signal }) => translate(content, signal) });
 */
import type { Did, MessageId } from '../../protocol/brand.ts';
import type { BidOffer, Cfp } from '../../protocol/contract-net/index.ts';
import type { FileReference } from '../../protocol/messages.ts';
import type { Agent, AgentStore, TeamContent } from '../connection/index.ts';
import type { Space } from '../space/index.ts';
import { serveCoalitions } from './coalition-member.ts';
import type { CoalitionEnd } from './coalition-types.ts';
import { type ContractTask, type OfferAnswer, serveContracts } from './contract-worker.ts';
import { type HandOnInit, openHanding } from './hand-on.ts';
import { modestCost, offerOwn, type WorkCall } from './own-offer.ts';
import type { WorkHand } from './run-work.ts';
import { type ResultFacts, serveTasks } from './tasks.ts';
import type { InnerCoalitionInit } from './team-seat.ts';

/** One piece of work. */
export interface Work extends WorkHand {
  readonly id: MessageId;
  /** Who waits for it. */
  readonly from: Did;
  readonly content: TeamContent;
  readonly attachments: readonly FileReference[];
  /** What the shared memory says about an asker's question: `{ id, text, status }` each. */
  readonly known?: unknown;
  /** What it was called out for, or the one skill that this part of a team's job needs. */
  readonly skills: readonly string[];
  /** Higher with each attempt at the same work. */
  readonly fencing: number;
  /** Integer Unix ms. */
  readonly deadlineAt: number | undefined;
  /** True when a restart of this program interrupted the work: some of it may be done already. */
  readonly isResumed: boolean;
  /** What is to be changed, when an earlier result was sent back. */
  readonly revise: TeamContent | undefined;
  /** Of a team: where its members talk. */
  readonly space: Space | undefined;
  /** How much is done, 0 to 1. That the work goes on is said without it. */
  progress(share: number): void;
  /** Part of the answer, for an asker who can use it before the end. */
  partial(content: TeamContent): void;
  /** Set what the result says beside its content, where the asker can read it. */
  note(facts: ResultFacts): void;
  /** Let another agent do it and wait for what it makes. @throws AmpError AMP-1407 when it does not take it or fails. */
  handOn(to: Did, init?: HandOnInit): Promise<TeamContent>;
  /** Of a team: form one inside it, on a part of what is {@link WorkHand.left | left}. */
  form?(init: InnerCoalitionInit): Promise<CoalitionEnd>;
}

export interface WorkHandler {
  /**
   * Whether to offer: `true` or a part of an offer, the rest being modest; `undefined` keeps silent. Without it the agent
   * offers where what it announced fits. Who awards a task by name asks nobody.
   */
  consider?(call: WorkCall, from: Did): WorkAnswer | Promise<WorkAnswer>;
  /** Its answer is the result; what it throws is the reason of a failure. */
  work(work: Work): Promise<TeamContent> | TeamContent;
}

export type WorkAnswer = true | { readonly refuse: string } | Readonly<Partial<BidOffer>> | undefined;

export interface ServeWorkInit {
  /** Where promises are kept over a restart. @default as long as the program */
  readonly store?: AgentStore;
  /** Pieces of work at once; who is full offers nothing. @default 16 */
  readonly concurrencyMax?: number;
}

export interface WorkService {
  readonly runningCount: number;
  /**
   * Starts no more work, and resolves when the running work is finished and reported. Call `stop` afterwards. With a store,
   * the next start takes up the tasks that have not begun.
   */
  drain(): Promise<void>;
  /** Take no more, and abort what runs; with a store the next start takes it up. Idempotent. */
  stop(): void;
}

/** An honest guess of one who does not know. */
const middling = 0.5;

export function serveWork(agent: Agent, handler: WorkHandler, init: ServeWorkInit = {}): WorkService {
  const { concurrencyMax = 16 } = init;
  const consider = handler.consider ?? ((call: WorkCall) => offerOwn(agent.capabilities, call));
  const waiting: (() => void)[] = [];
  let runningCount = 0;
  const active = new Set<Promise<unknown>>();
  let isDraining = false;

  async function offer(call: WorkCall, from: Did): Promise<OfferAnswer> {
    if (isDraining) return { refuse: 'stopping' };
    if (runningCount >= concurrencyMax) return { refuse: 'busy' };
    const said = await consider(call, from);
    if (said === undefined || (said !== true && 'refuse' in said)) return said;
    const modest = { cost: modestCost(call), quality: middling, confidence: middling };
    return { ...modest, skills: [...call.skills], ...(said === true ? {} : said) };
  }

  const toCall = ({ endsAt, deadlineAt, ...cfp }: Cfp): WorkCall => ({ ...cfp, workMs: endsAt - deadlineAt });
  const considerCfp = (cfp: Cfp, from: Did) => offer(toCall(cfp), from);

  async function begin(given: Given, path: readonly Did[] = []): Promise<TeamContent> {
    if (runningCount < concurrencyMax) runningCount += 1;
    else await new Promise<void>((resolve) => waiting.push(resolve));
    const ended = Promise.withResolvers<void>();
    try {
      if (isDraining && !given.signal.aborted)
        await new Promise((resolve) => given.signal.addEventListener('abort', resolve));
      given.signal.throwIfAborted();
      active.add(ended.promise);
      const work = { ...unsaid, ...given };
      return await handler.work({ ...work, handOn: (to, more) => handing.handOn(work, path, to, more) });
    } finally {
      active.delete(ended.promise);
      ended.resolve();
      const next = waiting.shift();
      if (next === undefined) runningCount -= 1;
      else next();
    }
  }

  const handing = openHanding(agent, {
    store: init.store,
    consider: (content, from) => offer({ content, skills: [], ceiling: {}, workMs: 0 }, from),
    work: begin,
  });
  const stopContracts = serveContracts(agent, { consider: considerCfp, work: toWork }, init);
  const teams = serveCoalitions(
    agent,
    {
      consider: considerCfp,
      work: ({ task: id, asker: from, skill, goal, content = goal, ...item }) =>
        begin({ ...item, id, from, content, skills: [skill], deadlineAt: undefined }),
    },
    init,
  );
  const tasks = serveTasks(
    agent,
    ({ id, award, ...task }, { progress, partial, ...context }) =>
      begin({
        ...task,
        id: id as MessageId,
        skills: [],
        ...context,
        attachments: award.attachments ?? [],
        known: award.ext?.known,
        // Who does not hear it does without.
        progress: (share) => void progress(share).catch(() => undefined),
        partial: (part) => void partial(part).catch(() => undefined),
      }),
    init,
  );

  function toWork({ task: id, asker: from, ...task }: ContractTask): Promise<TeamContent> {
    return begin({ ...task, id, from });
  }

  return {
    get runningCount() {
      return runningCount;
    },
    async drain() {
      isDraining = true;
      await Promise.all(active);
      // Results are sent a few promise steps after the handler returns.
      await new Promise((resolve) => setTimeout(resolve, 0));
      await tasks.flush();
      await agent.flush();
    },
    stop() {
      stopContracts();
      for (const service of [tasks, teams, handing]) service.stop();
    },
  };
}

/** What some ways of giving work have no word for. */
const unsaid = {
  attachments: [],
  isResumed: false,
  revise: undefined,
  space: undefined,
  progress: () => undefined,
  partial: () => undefined,
  note: () => undefined,
};

type Given = Omit<Work, 'handOn' | keyof typeof unsaid> & Partial<Pick<Work, keyof typeof unsaid>>;
