/** Workflow runs: in a list, and one with its steps and what it asks of a person. */
import { h } from 'preact';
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

export function FlowsCard() {
  const { value = [], error } = usePolled<ListedRuns>('page/flows', 5_000);
  const [runs, more] = useFirst(value, 5);
  if (runs.length === 0 && error === undefined) return null;
  const rows = runs.map(({ id, label, flow, state, addedAt }) => [
    pageLink(`flows/${encodeURIComponent(id)}`, flow || label),
    drawRunState(state),
    momentText(addedAt),
  ]);
  return card('Workflow runs', failure(error), rowsTable(['Workflow', 'State', 'Started'], rows), more);
}

export function FlowRunView({ id }: { readonly id: string }) {
  const { value: run, error } = usePolled<ShownRun>(`page/flows/${id}`, 2_000);
  if (run === undefined) return loading(error);
  const steps = run.steps.map(({ name, kind, state, by, spent, reason, text, files }) =>
    li(
      { key: name },
      div(
        'row',
        strong(name),
        stateBadge(state),
        small(kind, by.length > 0 && ` · by ${by.join(', ')} · ${spentText(spent)}`),
      ),
      reason && para('quiet', reason),
      h(Prose, { text }),
      h(FileList, { files: files.map((file) => ({ ...file, from: '' })) }),
    ),
  );
  return [
    div(
      '',
      pageLink('jobs', '← Jobs'),
      h1('', run.flow || run.label),
      para(
        'row',
        drawRunState(run.state),
        small(`Started ${momentText(run.addedAt)} · ${spentText(run.spent)}`),
        run.reason,
      ),
    ),
    failure(error),
    run.questions.map((question) => drawQuestion(decodeURIComponent(id), question)),
    card('Steps', ul('list', steps)),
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
