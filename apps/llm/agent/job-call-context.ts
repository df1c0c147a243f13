/** The call context of a job: the requester's budget, the OpenTelemetry trace, and progress that the team can read. */

import { jobMessage } from '../../../protocol/job/messages.ts';
import { addressListener } from '../../../protocol/job/team.ts';
import { oneLine } from '../../../protocol/models/fence.ts';
import { isPrivateJob } from '../../../protocol/privacy/index.ts';
import { addSpending, type GrantedCall, type Intent, type Spending } from '../../jobs/job/index.ts';
import type { CallContext } from './call-context.ts';
import { digestJson, type Rows } from './journal.ts';
import { announceEffect } from './tools/announce-effect.ts';

export interface JobCallContext extends CallContext {
  onText(piece: string): void;
}

/** Interval between progress reports for a text being generated, in ms. Each report is an entry in the space. */
const progressMs = 5_000;

/**
 * A job's entries do not carry the request's OpenTelemetry trace, so it is stored under the requester and the request
 * text.
 */
const traceKey = (asker: string, request: string) => `trace ${digestJson([asker, request])}`;

export function rememberTrace({ ask, asker, query }: Intent, journal: Rows): void {
  const key = traceKey(asker, query);
  if (journal.load(key) !== ask?.trace) journal.save(key, ask?.trace);
}

export function callContextForJob(
  granted: GrantedCall,
  journal: Rows,
  onNote?: (line: string) => void,
): JobCallContext {
  const { view, space, signal, budget = {}, direct } = granted;
  const { asker = '', goalId: task = '', goal } = view;
  let spent: Spending = {};
  let reported = { doing: '', atMs: Date.now() };
  let tail = '';

  function reportToTeam(doing: string): void {
    reported = { doing, atMs: Date.now() };
    // Progress that is not taken is not missed; the node's refusal reaches the agent's `error` listeners.
    space?.post(jobMessage(task, { doing })).catch(() => undefined);
  }

  return {
    id: space?.id ?? task,
    asker,
    request: goal,
    space: space?.id,
    job: { files: view.files, hasSteps: view.team?.plan?.steps !== undefined },
    listener: space && view.asker && addressListener(view.team?.listener, view.asker, space.id),
    delegation: view.team?.delegation,
    isPrivate: isPrivateJob(view),
    origin: view.team?.passages?.[0]?.place ?? view.files[0]?.name,
    trace: direct ? direct.trace : journal.load(traceKey(asker, goal)),
    announceEffect: (effect) => announceEffect(granted, effect),
    requireSpace: direct?.requireSpace,
    isSavedByRequester: direct !== undefined && view.team?.each !== undefined,
    signal,
    beginCall: granted.beginCall,
    left() {
      const leftOf = (kind: keyof Spending) => (budget[kind] ?? Infinity) - (spent[kind] ?? 0);
      return { tokens: leftOf('tokens'), cost: leftOf('cost'), calls: leftOf('calls') };
    },
    spend(used) {
      spent = addSpending(spent, used);
      granted.spend(used);
    },
    onDoing(doing) {
      if (doing === reported.doing) return;
      // The line may quote a private folder, and the agent's log cannot be erased.
      onNote?.(doing);
      reportToTeam(oneLine(doing, 300));
    },
    onText(piece) {
      tail = (tail + piece).slice(-100);
      if (Date.now() - reported.atMs >= progressMs) reportToTeam(`writes: …${oneLine(tail, 100)}`);
    },
  };
}
