/** A call from the form: the agents that work for it, their questions, and its output. */
import { type ComponentChildren, h } from 'preact';
import type { NestedRun, ShownNow, SkillCall } from '../../../server/web-api/browser/api-types.ts';
import { drawReplies, QuestionCard } from '../chat/question-card.ts';
import { useNames } from '../claims.ts';
import { ApprovalCard } from '../inbox-view.ts';
import { durationText, hasSpent, spentText } from '../parts/format.ts';
import { postToNode } from '../parts/node-calls.ts';
import { useNode } from '../parts/node-data.ts';
import { errorText, valueBlock } from '../parts/page-parts.ts';
import {
  badge,
  div,
  failure,
  folded,
  li,
  loading,
  pageLink,
  small,
  span,
  strong,
  ul,
} from '../parts/tags.ts';
import { useLasting } from '../parts/use-lasting.ts';
import { ActForm } from '../parts/widgets.ts';

interface ResultProps {
  readonly now: ShownNow;
  readonly id: string;
  readonly environment: string;
  readonly label?: string;
}

const states = {
  running: ['busy', 'Running'],
  done: ['good', 'Done'],
  failed: ['fault', 'Failed'],
  stopped: ['plain', 'Stopped'],
} as const;

const stateBadge = ({ state }: Pick<SkillCall, 'state'>) => badge(states[state][0], states[state][1]);

type ShownRun = Omit<NestedRun, 'state'> & Pick<SkillCall, 'state'>;

const markStopped = (run: NestedRun): ShownRun =>
  run.state === 'running' ? { ...run, state: 'stopped' } : run;

export function CallResult({ now, id, environment, label = 'The latest call' }: ResultProps) {
  const { value: call, error } = useNode<SkillCall>(`page/skill-calls/${id}?environment=${environment}`, {
    pace: (shown) => (shown === undefined || shown.state === 'running' ? 'live' : 'slow'),
  });
  const nameOf = useNames();
  const approvals = useLasting(now.approvals.filter((approval) => call?.approvals?.includes(approval.id)));
  if (call === undefined) return div('call-result', loading(error));

  const { state, runs, items, itemCount, usage, run, tookMs = now.nowMs - call.atMs } = call;
  const act = (wanted: object) =>
    postToNode(`page/skill-calls?environment=${environment}`, { call: id, ...wanted });
  return div(
    { class: 'call-result', role: 'group', 'aria-label': label, tabIndex: -1 },
    div(
      'row',
      span({ role: 'status' }, stateBadge(call)),
      span('grow quiet', durationText(tookMs), hasSpent(usage) && ` · ${spentText(usage)}`),
      run && pageLink(`runs/${encodeURIComponent(run)}`, 'Open its run'),
      state === 'running' &&
        h(ActForm, { isQuiet: true, buttons: { stop: 'Stop' }, onSend: () => act({ act: 'stop' }) }),
    ),
    failure(error),
    folded('What was sent', valueBlock('Sent value', call.input)),
    drawRuns(
      Map.groupBy(state === 'stopped' ? runs.map(markStopped) : runs, ({ parent }) => parent),
      undefined,
    ),
    drawReplies(call),
    call.questions?.map((question) =>
      h(QuestionCard, {
        key: question.id,
        question,
        onReply: (text) => act({ act: 'reply', question: question.id, text }),
      }),
    ),
    approvals.map(({ item: approval, isEnded }) =>
      h(ApprovalCard, { key: approval.id, approval, isEnded, nameOf }),
    ),
    itemCount > 0 && valueBlock('Items', items),
    itemCount > items.length && small(`These are the first ${items.length} of ${itemCount} items.`),
    state === 'done' && call.output !== undefined && valueBlock('Output', call.output),
    call.error && div({ role: 'alert' }, errorText(call.error)),
  );
}

function drawRuns(
  byParent: ReadonlyMap<string | undefined, ShownRun[]>,
  parent: string | undefined,
): ComponentChildren {
  const rows = byParent.get(parent)?.map((run) =>
    li(
      { key: run.id },
      div(
        'row',
        strong(run.name),
        stateBadge(run),
        run.tools.length > 0 && small(`uses ${run.tools.join(', ')}`),
      ),
      run.text && div('said quiet', run.text),
      // The call's own error follows the tree.
      run.error && parent !== undefined && errorText(run.error),
      run.isCut && small('Only the beginning of its work is shown.'),
      drawRuns(byParent, run.id),
    ),
  );
  return rows && ul('tree', rows);
}
