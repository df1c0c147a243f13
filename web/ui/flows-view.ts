/** Workflow runs and calls with a key: in a list, and one with its steps and what it asks of a person. */
import { h } from 'preact';
import type { ShownCall } from '../../server/web-api/calls.ts';
import type { ListedRuns, ShownRun } from '../../server/web-api/flows.ts';
import { FileList } from './parts/agent-files.ts';
import { costText, counted, momentText } from './parts/format.ts';
import { Prose } from './parts/markdown.ts';
import { doAct, usePolled } from './parts/node-calls.ts';
import {
  badge,
  card,
  checkable,
  div,
  failure,
  h1,
  labelled,
  li,
  loading,
  pageLink,
  para,
  rowsTable,
  small,
  strong,
  type Tone,
  tonedCard,
  ul,
} from './parts/tags.ts';
import { ActForm, textIn, useFirst } from './parts/widgets.ts';

const tones: Readonly<Record<string, Tone>> = {
  done: 'good',
  complete: 'good',
  working: 'busy',
  'waits for a person': 'warning',
  running: 'busy',
  failed: 'fault',
  'not undone': 'fault',
};
const stateBadge = (state: string) => badge(tones[state] ?? 'plain', state);
/** A badge does not wrap, so the details of a run's state, such as its question, follow the badge. */
function drawRunState(state: string) {
  const [, name = state, details] = /^(.*?)(?:[:,;] | (?=at |until ))(.*)$/s.exec(state) ?? [];
  return [stateBadge(name), small(details)];
}
const spentText = ({ tasks, cost }: ShownRun['spent']) =>
  `${counted(tasks, 'task')}${cost > 0 ? `, cost ${costText(cost)}` : ''}`;

const headings = { flows: ['Workflow runs', 'Workflow'], calls: ['Recent durable calls', 'Call'] } as const;
/** The leader of a queue holds the list of ended calls only in memory. */
const callsNote =
  'This list has the calls that wait, and the latest that failed or took steps. Calls that ended before a node restarted may be missing. “ampmesh queue tasks @state.NAME --operator” lists all calls of a state.';

export function FlowsCard({ of }: { readonly of: keyof typeof headings }) {
  const [title, column] = headings[of];
  const { value = [], error } = usePolled<ListedRuns>(`page/${of}`, 5_000);
  const [runs, more] = useFirst(value, 5);
  if (runs.length === 0 && error === undefined) return null;
  const rows = runs.map(({ id, label, flow, state, addedAt }) => [
    pageLink(`${of}/${encodeURIComponent(id)}`, flow || label),
    drawRunState(state),
    momentText(addedAt),
  ]);
  return card(
    title,
    failure(error),
    rowsTable([column, 'State', 'Started'], rows),
    more,
    of === 'calls' && para('quiet', callsNote),
  );
}

export function FlowRunView({ id, of }: { readonly id: string; readonly of: keyof typeof headings }) {
  const { value: run, error } = usePolled<ShownRun | ShownCall>(`page/${of}/${id}`, 2_000);
  if (run === undefined) return loading(error);

  const isFlow = 'flow' in run;
  const details = isFlow
    ? spentText(run.spent)
    : `called by ${run.caller}${versionText(run.versions.join(', then '))}`;
  return [
    div(
      '',
      pageLink('jobs', '← Jobs'),
      h1('', (isFlow && run.flow) || run.label),
      para(
        'row',
        drawRunState(run.state),
        small(`Started ${momentText(run.addedAt)} · ${details}`),
        isFlow && run.reason,
      ),
    ),
    failure(error),
    isFlow
      ? run.questions.map((question) => drawQuestion(decodeURIComponent(id), question))
      : drawCallNotices(decodeURIComponent(id), run),
    card('Steps', ul('list', run.steps.map(drawStep))),
  ];
}

const versionText = (version: string | undefined) => (version ? ` · version ${version}` : '');

function drawStep(step: (ShownRun | ShownCall)['steps'][number], index: number) {
  const { name, kind, state, by, reason, text } = step;
  const isFlow = 'spent' in step;
  const details = isFlow ? ` · ${spentText(step.spent)}` : versionText(step.version);

  return li(
    { key: index },
    div(
      'row',
      strong(name),
      stateBadge(state),
      small(kind, by.length > 0 && ` · by ${by.join(', ')}${details}`),
    ),
    reason && para('quiet', reason),
    isFlow ? h(Prose, { text }) : text && para('said', text),
    isFlow && h(FileList, { files: step.files.map((file) => ({ ...file, from: '' })) }),
  );
}

function drawCallNotices(call: string, { queue, warnings, mayRetry }: ShownCall) {
  return [
    warnings.length > 0 &&
      tonedCard(
        'warning',
        'Notices',
        warnings.map((text) => para('', text)),
      ),
    mayRetry &&
      h(ActForm, { buttons: { retry: 'Retry' }, onSend: () => doAct({ act: 'retry', queue, call }) }),
  ];
}

function drawQuestion(run: string, { id, question, options = [] }: ShownRun['questions'][number]) {
  const onSend = (pressed: string, fields: FormData) =>
    doAct({
      act: pressed as 'approve' | 'deny',
      run,
      question: id,
      text: (pressed === 'approve' && textIn(fields, 'option')) || textIn(fields, 'reason'),
    });
  const form = h(
    ActForm,
    { buttons: { approve: 'Approve', deny: 'Deny' }, onSend },
    options.map((value) => checkable(value, { type: 'radio', name: 'option', value, required: true })),
    labelled(options.length === 0 ? 'Reason (optional)' : 'Reason, if you deny', { name: 'reason', rows: 1 }),
  );
  return div({ key: id }, tonedCard('warning', 'Approval wanted', para('said', question), form));
}
