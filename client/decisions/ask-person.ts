/** Human approval for programs: ask a question, or hold an action back until a person allows it. */
import { AmpError } from '../../protocol/errors.ts';
import { type Agent, sendOrReport } from '../connection/index.ts';
import { openApprovals, type PersonAnswer } from './approvals.ts';

export interface AskPersonInit {
  readonly question: string;
  readonly options?: readonly string[];
  /** Background that the person sees beside the question. */
  readonly opinions?: Readonly<Record<string, unknown>>;
  /** @default no time limit */
  readonly deadlineMs?: number;
  /** Aborting withdraws the question from the approval queue. */
  readonly signal?: AbortSignal;
}

/**
 * Adds a question to the approval queue of this agent's node (`ampmesh approvals`) and waits for the answer.
 * @throws AmpError AMP-1505 when nobody answers in time.
 */
export async function askPerson(agent: Agent, init: AskPersonInit): Promise<PersonAnswer> {
  const { question, options, opinions, deadlineMs } = init;
  const approvals = openApprovals(agent);
  const deadline = new AbortController();
  let id: string | undefined;
  const expire = () => deadline.abort(new AmpError('AMP-1505', `Nobody answered "${question}".`, { id }));
  const timer = deadlineMs === undefined ? undefined : setTimeout(expire, deadlineMs);
  const signal = AbortSignal.any([deadline.signal, ...(init.signal ? [init.signal] : [])]);
  const ask = (questionId: string) => {
    id = questionId;
    const details = {
      ...(options && { options: [...options] }),
      ...(opinions && { opinions: { ...opinions } }),
    };
    return agent.send({ type: 'escalate', id, question, ...details });
  };
  try {
    const { id: _id, from: _from, by: _by, ...answer } = await approvals.wait({ ask, signal });
    return answer;
  } catch (error) {
    if (signal.aborted && id !== undefined) {
      void sendOrReport(agent, { type: 'cancel', to: agent.did, task: id });
    }
    throw error;
  } finally {
    clearTimeout(timer);
    approvals.stop();
  }
}

/**
 * Runs `act` after a person has approved the named action.
 * @throws AmpError AMP-1860 when the person denies it, AMP-1505 when nobody answers in time.
 */
export async function gate<T>(
  agent: Agent,
  action: {
    readonly name: string;
    readonly details?: Readonly<Record<string, unknown>>;
    readonly deadlineMs: number;
  },
  act: () => T | Promise<T>,
): Promise<T> {
  const answer = await askPerson(agent, {
    question: `May ${agent.name} do "${action.name}"?`,
    opinions: { action: action.name, ...action.details },
    deadlineMs: action.deadlineMs,
  });
  if (answer.verdict === 'deny') {
    throw new AmpError('AMP-1860', `"${action.name}" was denied: ${answer.reason ?? 'no reason given'}.`, {
      action: action.name,
    });
  }
  return act();
}
