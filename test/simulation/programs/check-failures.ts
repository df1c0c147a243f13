/** No job fails in a gentle plan. If one machine is lost, only a job fails whose work has no substitute. */
import type { Fault } from '../plans/plan.ts';
import { agentCount, type Step } from '../plans/program.ts';
import { findOnlyLostMachine, isGentle } from '../plans/severity.ts';
import { type Action, chainOf, drawnAgentOf, type Frame, type History, jobOf, pathOf } from './history.ts';

/** A request ends so soon after its deadline. */
const slackMs = 2_000;

export function checkFailures(history: History): void {
  for (const culprit of history.culprits) {
    if (isExcused(history, culprit) || hasWaitedTooLong(history, culprit)) continue;
    if (hasBlockedOwnSlot(history, culprit) || hasBlockedListener(history, culprit)) continue;
    history.breach(`fails: ${culprit.step.op}`, `${pathOf(culprit)}: ${culprit.error}`);
  }
}

function isExcused(history: History, culprit: Action): boolean {
  const { plan, disruptions } = history;
  if (disruptions.length === 0) return false;

  // A broadcast is best effort.
  if (culprit.step.op === 'cast') return true;
  if (isGentle(plan)) return disruptions.some((fault) => hasOutlastedVote(history, culprit, fault));

  const lost = findOnlyLostMachine(plan);
  if (lost === undefined) return true;

  const failed = history.actions.filter(
    (action) => jobOf(action) === jobOf(culprit) && (action.error || !action.endedAt),
  );
  return failed.some((action) => hasNoSubstitute(history, action, lost));
}

/** A vote has waited until its deadline for a voter whose only machine has stalled for as long. */
function hasOutlastedVote({ program }: History, vote: Action, { node: target, forMs }: Fault): boolean {
  const { step, error, startedAt, endedAt, ballotsMs = Infinity } = vote;
  if (forMs < ballotsMs || endedAt! - startedAt < ballotsMs) return false;

  const isStalled = (at: number) => [program.agents[at]!.nodes].flat().every((node) => node === target);
  return step.voters!.some((at) => isStalled(at) && String(error).includes(`missing ['w${at}']`));
}

function hasNoSubstitute({ program, orders }: History, { id, step, frame }: Action, target: number): boolean {
  const machinesOf = (at: number) => [program.agents[at % agentCount]!.nodes].flat();
  const isHit = (at: number) => machinesOf(at).includes(target);
  const indexOf = ({ self }: Frame) => Number(self.name.slice(1));

  // A ballot has 10 s, which is less than its nested work needs to leave a lost machine.
  if (step.voters !== undefined) return step.voters.some(isHit) || callsOthers(step.of![0]!);
  if (step.op === 'cast') return true;
  // A thin agent has no state, and no agent bids for its own parts.
  if (step.op === 'team' && step.skill === 'keep') {
    return program.agents.every(
      ({ isThin }, at) => isThin || at === indexOf(frame) || (isHit(at) && machinesOf(at).length === 1),
    );
  }
  if (!['call', 'mail', 'stream'].includes(step.op)) return false;

  // An agent does not call itself by name.
  const to = step.to === indexOf(frame) ? step.to + 1 : step.to;
  if (to !== undefined && isHit(to) && machinesOf(to).length === 1) return true;

  // The caller cannot know whether a call with side effects has begun on the lost machine.
  const runs = orders.get(id)?.runs ?? [];
  const hasMetFault = runs.length === 0 ? to === undefined || isHit(to) : runs.map(indexOf).some(isHit);
  return hasMetFault && (step.op !== 'call' || step.skill !== 'read');
}

const callsOthers = ({ op, of }: Step): boolean =>
  of !== undefined && (!['seq', 'par', 'queue', 'lock'].includes(op) || of.some(callsOthers));

/** A vote or a broadcast ends at its deadline, also if its handler waits behind another call with the same key. */
function hasWaitedTooLong({ actions }: History, culprit: Action): boolean {
  if (!['vote', 'bft', 'cast'].includes(culprit.step.op)) return false;
  const endedAt = culprit.endedAt! - slackMs;
  const calls = actions.filter(
    (action) =>
      action.key !== undefined && action.startedAt < endedAt && (action.endedAt ?? Infinity) > endedAt,
  );

  const isBlocked = ({ key, startedAt }: Action) =>
    calls.some((call) => call.key === key && call.startedAt < startedAt);
  return calls.some((call) => chainOf(call.parent).includes(culprit) && isBlocked(call));
}

/** docs/reference/calls.md warns of this: a stream's loop opens a second stream at the same agent, which has one slot. */
function hasBlockedOwnSlot(history: History, culprit: Action): boolean {
  const findWorker = ({ id }: Action) => history.orders.get(id)?.runs[0];
  const streams = history.actions.filter(
    ({ step, frame }) => step.op === 'stream' && frame === culprit.frame,
  );

  return streams.some((inner) => {
    const worker = findWorker(inner);
    if (worker === undefined || drawnAgentOf(history, worker)?.concurrency !== 1) return false;

    const outers = chainOf(inner.parent).filter((outer) => streams.includes(outer));
    return outers.some((outer) => outer === culprit && findWorker(outer)?.self.name === worker.self.name);
  });
}

/** With one slot, the listeners of a handler's broadcast can call only its agent's other skills. */
function hasBlockedListener(history: History, culprit: Action): boolean {
  const { step, frame } = culprit;
  const agent = drawnAgentOf(history, frame);
  if (step.op !== 'cast' || agent?.concurrency !== 1 || agent.hasDefaultLimit) return false;

  const callsSameSkill = ({ skill, to }: Step) => skill === frame.kind && `w${to}` === frame.self.name;
  return history.actions.some((call) => callsSameSkill(call.step) && chainOf(call.parent).includes(culprit));
}
