/** What the rest of a node learns about calls with a key. */
import { questionMark } from '../../../protocol/calls/index.ts';
import type { EndedKeyedCall } from '../../../protocol/queue/index.ts';
import type { AskedApproval, QueueRequest } from '../../../protocol/queue/requests.ts';
import type { ReportAnswer } from '../../../protocol/queue/task-record.ts';
import type { RelayAnswer } from './call-relay.ts';
import type { StateFiles } from './state-files.ts';

export interface KeyedEvents {
  readonly files: StateFiles;
  /** Called on the leader. */
  onEnded?: (call: EndedKeyedCall) => void;
  /** Called on the worker's node, once for each approval. */
  onApproval?: (approval: AskedApproval) => void;
}

/** Passes on what the leader's answer to a local worker reveals. */
export function observeAnswer(events: KeyedEvents, request: QueueRequest, { items = [] }: RelayAnswer): void {
  if (request.do !== 'finish' && request.do !== 'suspend') return;

  for (const [index, task] of request.with.tasks.entries()) {
    const { replaced, asked } = Object(items[index]) as ReportAnswer;
    if (typeof replaced === 'string') events.files.onReleased?.(replaced);
    if (!Array.isArray(asked) || !('approvals' in task)) continue;

    for (const approval of task.approvals ?? []) {
      if (asked.includes(approval.id) && approval.opinions?.[questionMark] === undefined) {
        events.onApproval?.(approval);
      }
    }
  }
}
