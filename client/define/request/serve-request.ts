/** The worker's side of a request: checks its user, and reports the handler's run to its listener. */

import { type Origin, toRunId } from '../../../protocol/calls/index.ts';
import { UserRefusal } from '../../calls/index.ts';
import { type Agent, makeId } from '../../connection/index.ts';
import type { Work } from '../../patterns/index.ts';
import { findPassFault, keyOfUser, RunReporter } from '../../request/index.ts';
import type { HandlerRequest } from '../handlers/handler-scope.ts';
import type { Journal } from '../journal/journal.ts';

/** Returns the verified user. @throws CallRefusal */
export async function requireUser(
  agent: Agent,
  origin: Origin | undefined,
  usersFrom: readonly string[],
  journal: Journal | undefined,
): Promise<string> {
  const check = async () => [(await findPassFault(agent, origin, usersFrom)) ?? ''];
  // A call may wait for longer than the user's pass lasts, so a replay uses the recorded result of the check.
  const [fault] = await (journal?.remember('the user', check) ?? check());
  if (fault) throw new UserRefusal(fault);

  const { user } = origin!.pass!;
  const key = journal?.init.task.key;
  if (key !== undefined && key !== keyOfUser(user, key)) {
    throw new UserRefusal('its `key` must begin with its `user` and a slash');
  }
  return user;
}

interface RunTerms {
  readonly name: string;
  /** The same in each attempt at a part, a step or a call with a key. */
  readonly workId: string;
  /** All the handler's attempts are one run. */
  readonly isKeyed: boolean;
}

export function beginRequest(
  agent: Agent,
  origin: Origin,
  { name, workId, isKeyed }: RunTerms,
): HandlerRequest {
  const { listener } = origin;
  const asker = { id: workId, counts: new Map() };
  if (!listener?.takesEvents) return { origin, asker };

  const id = toRunId(isKeyed ? workId : makeId());
  const reporter = new RunReporter(agent, listener, { id, name, work: listener.call ?? workId });
  reporter.add({ type: 'start' });
  return { origin: { ...origin, listener: { ...listener, run: id, call: undefined } }, asker, reporter };
}

/** Makes `work.partial` also show its text to the listener. */
export function showPartials(work: Pick<Work, 'partial'>, reporter: RunReporter): void {
  const toRequester = work.partial;
  const partial: Work['partial'] = (content) => {
    if (typeof content === 'string') reporter.showPartial(content);
    return toRequester(content);
  };
  Object.assign(work, { partial });
}
