/** The steps of a durable call or a workflow run, with what they ask of a person and what people have decided. */
import { h } from 'preact';
import type { ShownNow } from '../../../server/web-api/browser/api-types.ts';
import type { CallDetail, WorkflowDetail } from '../../../server/web-api/browser/run-types.ts';
import { useNames } from '../claims.ts';
import { ApprovalCard } from '../inbox-view.ts';
import { FileList } from '../parts/agent-files.ts';
import { counted, momentText, moneyText } from '../parts/format.ts';
import { Prose } from '../parts/markdown.ts';
import { doAct } from '../parts/node-calls.ts';
import { errorText } from '../parts/page-parts.ts';
import {
  badge,
  card,
  checkable,
  div,
  labelled,
  li,
  para,
  small,
  span,
  strong,
  type Tone,
  tonedCard,
  ul,
} from '../parts/tags.ts';
import { useLasting } from '../parts/use-lasting.ts';
import { ActForm, textIn } from '../parts/widgets.ts';

const tones: Readonly<Record<string, Tone>> = {
  done: 'good',
  working: 'busy',
  failed: 'fault',
  'not undone': 'fault',
};

export const drawTrace = (traceId: string | undefined) =>
  traceId &&
  para('quiet', 'Your OpenTelemetry viewer has its prompts under the trace ', span('skill', traceId));

type Step = Pick<CallDetail['steps'][number], 'name' | 'kind' | 'state' | 'by' | 'reason'>;

function drawStep(
  { name, kind, state, by, reason }: Step,
  details: string | undefined | false,
  ...content: Parameters<typeof li>[1][]
) {
  const facts = [kind !== name && kind, by.length > 0 && `by ${by.join(', ')}`, details];
  return li(
    '',
    div('row', strong(name), badge(tones[state] ?? 'plain', state), small(facts.filter(Boolean).join(' · '))),
    reason && (tones[state] === 'fault' ? errorText(reason) : para('quiet', reason)),
    content,
  );
}

export function CallSteps({ now, run }: { readonly now: ShownNow; readonly run: CallDetail }) {
  const { steps, warnings, caller, versions, traceId } = run;
  const nameOf = useNames();
  const approvals = useLasting(now.approvals.filter(({ id }) => run.approvals.includes(id)));
  const rows = steps.map((step) =>
    drawStep(step, step.version && `version ${step.version}`, step.text && para('said', step.text)),
  );

  return [
    approvals.map(({ item: approval, isEnded }) =>
      h(ApprovalCard, { key: approval.id, approval, isEnded, nameOf }),
    ),
    warnings.length > 0 &&
      tonedCard(
        'warning',
        'Notices',
        warnings.map((text) => para('', text)),
      ),
    card(
      'Steps',
      rows.length === 0 ? para('quiet', 'It has recorded no steps.') : ul('list', rows),
      para(
        'quiet',
        `Called by ${caller}${versions.length > 0 ? ` · version ${versions.join(', then ')}` : ''}`,
      ),
    ),
    drawTrace(traceId),
  ];
}

export function WorkflowSteps({ run }: { readonly run: WorkflowDetail }) {
  const questions = useLasting(run.questions);
  const rows = run.steps.map((step) => {
    const { tasks, cost } = step.spent;
    const decisions = run.decisions
      .filter((decision) => decision.step === step.name)
      .map(({ at, isApproved, by, text }) =>
        para(
          'said',
          strong(`${isApproved ? 'Approved' : 'Denied'} by ${by}`),
          ` at ${momentText(at)}`,
          text && `: ${text}`,
        ),
      );
    return drawStep(
      step,
      tasks > 0 && `${counted(tasks, 'task')}${cost > 0 ? `, ${moneyText(cost)}` : ''}`,
      decisions,
      h(Prose, { text: step.text }),
      h(FileList, { files: step.files.map((file) => ({ ...file, from: '' })) }),
    );
  });

  return [
    questions.map(({ item, isEnded }) => drawQuestion(run.id, item, isEnded)),
    card('Steps', ul('list', rows)),
  ];
}

function drawQuestion(
  run: string,
  { id, question, options = [] }: WorkflowDetail['questions'][number],
  isEnded: boolean,
) {
  const onSend = (pressed: string, fields: FormData) =>
    doAct({
      act: pressed as 'approve' | 'deny',
      run,
      question: id,
      text: (pressed === 'approve' && textIn(fields, 'option')) || textIn(fields, 'reason'),
    });
  const receipt = isEnded ? 'This is closed. Its step below shows the decision.' : undefined;
  const form = h(
    ActForm,
    { buttons: { approve: 'Approve', deny: 'Deny' }, receipt, onSend },
    options.map((value) => checkable(value, { type: 'radio', name: 'option', value, required: true })),
    labelled(options.length === 0 ? 'Reason (optional)' : 'Reason, if you deny', { name: 'reason', rows: 1 }),
  );
  const tone = isEnded ? 'plain' : 'warning';
  const cardTitle = isEnded ? 'Approval closed' : 'Approval wanted';
  return div({ key: id }, tonedCard(tone, cardTitle, para('said', question), form));
}
