/** Gives the handler of a part that came as a call what a team's member has: a budget, nested teams and the space. */
import { auctionMark, replyMs } from '../../../protocol/auction/index.ts';
import type { Did, MessageId } from '../../../protocol/brand.ts';
import { AmpError } from '../../../protocol/errors.ts';
import type { IncomingCall } from '../../calls/index.ts';
import { type Agent, createMemoryStore, holdRequests, sleep, waitFor } from '../../connection/index.ts';
import { answerInvitation } from '../../decisions/index.ts';
import { formCoalition, formNested, openSeatBudget, type Work } from '../../patterns/index.ts';
import { followSpace, type Space } from '../../space/index.ts';
import { modestCost, runWork, type WorkHand } from '../../work/index.ts';
import type { SkillRunner } from '../run-skill.ts';
import type { SkillWork } from '../types.ts';

/** The longest delay of the platform's timers. A part's deadline limits its time. */
export const unlimitedMs = 2 ** 31 - 1;
const grant = modestCost({ content: '', skills: [], ceiling: {}, workMs: unlimitedMs });

/** The coalitions whose invitations an agent still accepts. Its part may end before another winner asks for the space. */
const recentMax = 256;
/** How long a member waits for the other winners to join. A Python agent never does. */
const gatherMs = 500;

interface RecentCoalition {
  readonly requester: Did;
  /** As its invitation says. */
  winnerCount?: number;
}

interface JoinedSpace {
  readonly space: Space;
  /** Resolves once this agent is a member. */
  readonly ready: Promise<void>;
}

/** Returns a function that runs a part's handler through `run`, with these additions to its `work`. */
export function createPartRunner(agent: Agent) {
  /** The skills whose handlers have read `work.space`. */
  const spaceUsers = new Set<SkillRunner>();
  /** By id, the oldest first. */
  const recent = new Map<string | undefined, RecentCoalition>();

  agent.on('message', (message) => {
    const coalition = message.type === 'invite' ? recent.get(message.space) : undefined;
    if (message.type !== 'invite' || coalition?.requester !== message.from) return;

    coalition.winnerCount = Number(message.ext?.[auctionMark] ?? 1);
    answerInvitation(agent, message).catch(agent.report);
  });

  function remember(id: MessageId, requester: Did): RecentCoalition {
    const coalition = recent.get(id) ?? { requester };
    recent.delete(id);
    recent.set(id, coalition);
    if (recent.size > recentMax) recent.delete(recent.keys().next().value);
    return coalition;
  }

  return function runPart(
    call: IncomingCall,
    runner: SkillRunner,
    base: Work,
    run: (work: Work, prepare: () => Promise<void> | undefined) => Promise<unknown>,
  ): Promise<unknown> {
    const coalition = call.part!.coalition as MessageId;
    const { task, label, fencing, refusal } = call.part!.award!;
    const id = task as MessageId;
    const budget = openSeatBudget(createMemoryStore(), coalition, grant);
    const deadlineAt = call.deadlineAt - (call.part!.overtimeMs ?? 0);
    const outer = { depth: 0, endsAt: deadlineAt, leaseMs: replyMs };
    let joined: JoinedSpace | undefined;
    remember(coalition, call.from);

    function join(): JoinedSpace {
      spaceUsers.add(runner);
      joined ??= joinSpace(agent, coalition, remember(coalition, call.from), call.signal);
      return joined;
    }

    /** Members and entries are read without `await`, so a handler that is likely to do so starts as a member. */
    const prepare = () => (spaceUsers.has(runner) || runner.needsSpace ? join().ready : undefined);

    function toWork(hand: WorkHand): Work & Pick<SkillWork, 'refusal'> & { readonly coalition: MessageId } {
      const signal = AbortSignal.any([call.signal, hand.signal]);
      const seat = { budget, outer, task: id, signal, form: formCoalition.bind(undefined, agent) };
      return {
        ...base,
        ...hand,
        id,
        coalition,
        fencing,
        refusal,
        deadlineAt,
        signal,
        skills: [label],
        form: (wanted) => formNested(seat, wanted),
        get space() {
          // The posts of other agents do not say whether they are private.
          call.consent?.withdraw();
          return join().space;
        },
      };
    }

    const { promise, resolve, reject } = Promise.withResolvers<unknown>();
    // A result or an error has settled the promise before, unless the budget has run out.
    const onEnd = () => reject(new AmpError('AMP-1810', 'The work would exceed its budget.'));
    runWork({ task: id, budget: { ...budget, isTimed: false }, onEnd }, async (hand) => {
      await run(toWork(hand), prepare).then(resolve, reject);
      return '';
    });
    return promise.finally(() => joined?.space.forget());
  };
}

/** Asks the requester for an invitation. After an earlier part, the node already has this agent as a member. */
function joinSpace(
  agent: Agent,
  id: MessageId,
  coalition: RecentCoalition,
  signal: AbortSignal,
): JoinedSpace {
  const space = followSpace(agent, id);
  const joining = waitFor<void>({ signal }, (resolve, reject) => {
    const request = { to: coalition.requester, task: id, fencing: 0, ext: { [auctionMark]: id } };
    agent.send({ type: 'progress', ...request }).catch(reject);
    return [space.onChange(() => space.members().includes(agent.did) && resolve())];
  });
  holdRequests(agent.did, id, joining);

  const isComplete = () => space.members().length > (coalition.winnerCount ?? 0);
  const ready = joining.then(async () => {
    if (!isComplete()) await sleep(gatherMs, signal, (wake) => space.onChange(() => isComplete() && wake()));
  });
  // Whoever uses the space gets the error.
  void Promise.allSettled([ready]);

  const { post, digest, leave } = space;
  space.post = (entry) => ready.then(() => post(entry));
  space.digest = () => ready.then(digest);
  space.leave = (reason) => ready.then(() => leave(reason));
  return { space, ready };
}
