/** A member of a search runs workers and verifies the attempts of others. All members are equal. */
import type { Agent } from '../../../client/connection/index.ts';
import { makeId, sleep, waitFor, within } from '../../../client/internal.ts';
import { voteOnResults } from './certify.ts';
import type { ParentRule } from './choose.ts';
import type { EntryOf } from './entries.ts';
import { makeAttempts, type WorkerPort } from './make-attempts.ts';
import { pollMs, type Swarm } from './swarm.ts';
import type { SwarmProblem, SwarmWorker } from './types.ts';
import { awaitsVerdict, listContenders, verifyAttempts } from './verify-attempts.ts';

export interface MemberInit<Candidate = unknown, Data = unknown> {
  /** The workers run at the same time. Without any, the member only verifies. */
  readonly workers?: readonly SwarmWorker<Candidate, Data>[];
  /** @default chooseParent */
  readonly parent?: ParentRule | undefined;
  /** Leaves the search, which continues without this member. */
  readonly signal?: AbortSignal | undefined;
}

/** How long a finished member waits for the last attempts of the others. An LLM can take minutes. */
const lastAttemptsMs = 600_000;
/** How long a member that joins after the end waits for its node to catch up. */
const catchUpMs = 30_000;
const leaveMs = 3_000;

export function openWorkerPort(swarm: Swarm, signal: AbortSignal, agent: Agent = swarm.agent): WorkerPort {
  const { view } = swarm;
  return {
    view,
    agent,
    write: (entry) => swarm.write(entry, agent),
    deposit: (place, kind, halfLifeMs) => swarm.deposit(place, kind, halfLifeMs, agent),
    sense: () => swarm.sense(),
    async verified() {
      const known = new Set(listContenders(view, agent.node));
      for (
        const untilMs = Date.now() + 2 * view.terms.leaseMs;
        Date.now() < untilMs;
        await swarm.changed(signal)
      ) {
        const members = await swarm.listMembers();
        if (
          !listContenders(view, agent.node).some(
            (contender) => known.has(contender) && awaitsVerdict(view, contender, members),
          )
        ) {
          return;
        }
      }
    },
  };
}

/** Takes part until the search has ended and its last attempts are verified. Then it runs `finish`, and leaves. */
export async function takePart<Result>(
  swarm: Swarm,
  problem: SwarmProblem,
  init: MemberInit,
  finish: (signal: AbortSignal) => Promise<Result>,
): Promise<Result> {
  const { agent, view } = swarm;
  const left = new AbortController();
  const ended = new AbortController();
  const signal = AbortSignal.any([left.signal, ...(init.signal ? [init.signal] : [])]);
  const working = AbortSignal.any([signal, ended.signal]);
  const session = makeId();
  const announce = (phase: EntryOf<'member'>['phase']) => swarm.write({ kind: 'member', session, phase });
  const fail = (error: unknown) => left.abort(error);
  let runningCount = 0;

  function mayStart(): boolean {
    if (view.endReason(Date.now()) || view.attemptCount + runningCount >= (view.terms.attempts ?? Infinity)) {
      return false;
    }
    runningCount += 1;
    return true;
  }

  async function work(worker: SwarmWorker): Promise<void> {
    const onPublished = () => void runningCount--;
    await makeAttempts(openWorkerPort(swarm, working), {
      problem,
      worker,
      parent: init.parent,
      signal: working,
      mayStart,
      onPublished,
    }).catch((error: unknown) => working.aborted || fail(error));
  }

  /** At the limits on attempts and on the budget, running attempts finish. At the others they stop. */
  async function watchLimits(): Promise<void> {
    const { target = Number.NaN, endsAt } = view.terms;
    while (Date.now() < endsAt && !view.ends.has('cancelled') && !view.ends.has('target')) {
      const best = view.best(agent.node);
      const reachesTarget = view.gain(best.score, target) >= 0;
      const isTargetConfirmed =
        reachesTarget && (best === view.start || !awaitsVerdict(view, best, await swarm.listMembers()));
      if (isTargetConfirmed) {
        await swarm.write({ kind: 'end', reason: 'target' });
      } else {
        await swarm.changed(signal);
      }
    }
    ended.abort();
  }

  async function run(): Promise<Result> {
    const caughtUpAtMs = view.endReason(Date.now()) ? Date.now() + catchUpMs : 0;
    while (Date.now() < caughtUpAtMs && (await swarm.isBehind())) await sleep(pollMs, signal);
    // After a crash, the others would wait for this agent's earlier session.
    for (const { author, phase, session: earlier } of [...view.members.values()]) {
      if (author === agent.did && phase !== 'left') {
        await swarm.write({ kind: 'member', session: earlier, phase: 'left' });
      }
    }
    await announce('working');
    verifyAttempts(swarm, problem, signal).catch(fail);
    watchLimits().catch(fail);
    await Promise.all((init.workers ?? []).map(work));
    signal.throwIfAborted();
    await announce('verifying');
    while (!view.endReason(Date.now())) await swarm.changed(signal);
    for (
      const untilMs = Date.now() + lastAttemptsMs + 2 * view.terms.leaseMs;
      Date.now() < untilMs;
      await swarm.changed(signal)
    ) {
      const members = await swarm.listMembers();
      const isOpen = listContenders(view, agent.node).some((contender) =>
        awaitsVerdict(view, contender, members),
      );
      if (swarm.isCurrent && !isOpen && members.every(({ phase }) => phase !== 'working')) break;
    }
    return finish(signal);
  }

  // Other nodes know that an agent is online, and keep its reputation, only if it has a capability.
  if (agent.capabilities.length === 0) agent.announce({ capability: 'swarm', text: 'Swarm search member' });
  const endings = [agent.on('over', fail), ...(view.terms.byzantine ? [voteOnResults(swarm, problem)] : [])];
  try {
    // A write waits for as long as the node is away, which must not delay an abort.
    return await waitFor<Result>({ signal }, (resolve, reject) => {
      run().then(resolve, reject);
      return [];
    });
  } finally {
    left.abort();
    for (const end of endings) end();
    if (agent.isUp) await within(announce('left').catch(agent.report), leaveMs);
  }
}
