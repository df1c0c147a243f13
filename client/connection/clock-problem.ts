/** Names a wrong clock in the errors that it can cause, and keeps its steps out of durable waits. The node reports it. */
import { AmpError, type ErrorCode } from '../../protocol/errors.ts';
import { clockSubscription } from '../../protocol/machines/clocks.ts';
import type { Agent } from './agent-types.ts';

/** An agent that is not found, does not answer or is too late. `python/ampmesh/connection/clock_problem.py` has them too. */
const possibleCodes: readonly ErrorCode[] = [
  'AMP-1406',
  'AMP-1407',
  'AMP-1408',
  'AMP-1430',
  'AMP-1505',
  'AMP-1857',
];
const advice = 'Correct that clock. `ampmesh doctor` shows all clocks.';

const problems = new WeakMap<Agent, { readonly text: string; readonly falseStepsMs: number }>();

/** Call it right after connecting. `onProblem` gets a line for the user whenever a clock has gone wrong. */
export function watchClockProblem(agent: Agent, onProblem: (line: string) => void): void {
  agent.on('up', () => problems.delete(agent));
  agent.on('event', (subscription, { problem, falseStepsMs = 0 }) => {
    if (subscription !== clockSubscription) return;

    agent.directory.clear();
    if (typeof problem !== 'string') return void problems.delete(agent);
    problems.set(agent, { text: problem, falseStepsMs: Number(falseStepsMs) });
    onProblem(`${problem} ${advice}`);
  });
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
  if (!(error instanceof AmpError) || !possibleCodes.includes(error.code)) return false;
  return error.facts.kind !== 'failed' && error.facts.clock === undefined;
}
