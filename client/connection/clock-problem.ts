/** Names a wrong clock in the errors that it can cause, and keeps its steps out of durable waits. The node reports it. */
import { AmpError, type ErrorName, isCodeNamed } from '../../protocol/errors.ts';
import { clockSubscription } from '../../protocol/machines/clocks.ts';
import type { Agent } from './agent-types.ts';

/** An agent that is not found, does not answer or is too late. `python/ampmesh/connection/clock_problem.py` has them too. */
const possibleErrors: readonly ErrorName[] = [
  'nobody-offered',
  'task-not-done',
  'task-not-delivered',
  'outcome-unknown',
  'timed-out',
  'bad-decision',
];
const advice = 'Correct that clock. `ampmesh doctor` shows all clocks.';

interface ClockProblem {
  readonly text: string;
  readonly falseStepsMs: number;
  readonly behindMs: number;
}

const problems = new WeakMap<Agent, ClockProblem>();
let latestText: string | undefined;

/** Follows the node's reports of a clock problem. Call this once for each agent, right after connecting. */
export function followClockProblem(agent: Agent): void {
  latestText = undefined;
  agent.on('up', () => problems.delete(agent));
  agent.on('event', (subscription, { problem, falseStepsMs = 0, behindMs = 0 }) => {
    if (subscription !== clockSubscription) return;

    agent.directory.clear();
    latestText = typeof problem === 'string' ? problem : undefined;
    if (latestText === undefined) return void problems.delete(agent);
    problems.set(agent, { text: latestText, falseStepsMs: Number(falseStepsMs), behindMs: Number(behindMs) });
  });
}

/** `onProblem` gets a line for the user whenever a clock has gone wrong. */
export function watchClockProblem(agent: Agent, onProblem: (line: string) => void): void {
  agent.on('event', (subscription, { problem }) => {
    if (subscription === clockSubscription && typeof problem === 'string') onProblem(`${problem} ${advice}`);
  });
}

/** The wrong clock that a node last reported to an agent of this process, even one that has closed. For commands. */
export function readLatestClockProblem(): { readonly clock: string; readonly advice: string } | undefined {
  return latestText === undefined ? undefined : { clock: latestText, advice };
}

/** How far this machine's clock is behind the time with which its node dates edits. */
export function readClockLagMs(agent: Agent): number {
  return problems.get(agent)?.behindMs ?? 0;
}

/** Unix ms, without the steps of this machine's clock that its neighbours have not made. Durable waits count by it. */
export function readSteadyTime(agent: Agent): number {
  return Date.now() - (problems.get(agent)?.falseStepsMs ?? 0);
}

/** Settles as `work` does. If a wrong clock may have caused its error, the message and `facts.clock` say so. */
export function namingClock<Value>(agent: Agent, work: Promise<Value>): Promise<Value> {
  return work.catch((error: unknown) => {
    const clock = problems.get(agent)?.text;
    if (clock !== undefined && mayBeCaused(error)) {
      const facts = { ...error.facts, clock };
      Object.assign(error, {
        message: `${error.message} ${clock} ${advice}`,
        what: `${error.what} ${clock}`,
        facts,
      });
    }
    throw error;
  });
}

function mayBeCaused(error: unknown): error is AmpError {
  if (!(error instanceof AmpError) || !isCodeNamed(error.code, ...possibleErrors)) return false;
  return error.facts.kind !== 'failed' && error.facts.clock === undefined;
}
