/** The inbox: approvals, questions, ballots and offered work that wait for this person. */

import { type ComponentChildren, h } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import type { PendingApproval } from '../../node/runtime/decisions/index.ts';
import { printableLine } from '../../protocol/formatting/printable.ts';
import type { InboxItem, ShownNow } from '../../server/web-api/browser/api-types.ts';
import { type NameOf, useNames } from './claims.ts';
import { FileList } from './parts/agent-files.ts';
import { momentText } from './parts/format.ts';
import { doAct, postToNode } from './parts/node-calls.ts';
import {
  button,
  card,
  checkable,
  div,
  h1,
  labelled,
  li,
  pageLink,
  para,
  small,
  tag,
  tonedCard,
  ul,
} from './parts/tags.ts';
import { useLasting } from './parts/use-lasting.ts';
import { ActForm, numberIn, textIn } from './parts/widgets.ts';
import { findAskingRun } from './runs/waiting-runs.ts';

const kinds = {
  ask: {
    title: 'A question that you could help with',
    answer: 'Offer',
    pass: 'Pass',
    field: 'What you would contribute',
  },
  part: {
    title: 'The team is waiting for your part',
    answer: 'Contribute',
    pass: 'Give it up',
    field: 'Your part',
  },
  call: { title: 'A call for bids', answer: 'Bid', pass: 'Pass', field: '' },
  task: { title: 'A task for you', answer: 'Deliver', pass: 'Decline', field: 'Your result' },
  ballot: { title: 'A ballot', answer: 'Vote', pass: 'Abstain', field: '' },
} as const;

const permission = () =>
  isSecureContext && 'Notification' in globalThis ? Notification.permission : 'impossible';

export function InboxView({
  now: { approvals, inbox, calls, questions, answered, waitingCount, me, node },
  runCount,
  children,
}: {
  readonly now: ShownNow;
  readonly runCount: number;
  /** The waiting runs, and the person's own calls. */
  readonly children?: ComponentChildren;
}) {
  const [allowed, setAllowed] = useState(permission);
  const nameOf = useNames(me.may.includes('ask'));
  const lasting = useLasting(approvals);
  const hiddenCount = waitingCount - approvals.length - questions.length - inbox.length;
  const permissionNotice = {
    default: button(
      'Notify me in this browser',
      () => void Notification.requestPermission().then(setAllowed),
    ),
    granted: 'This browser notifies you while this tab is open in the background.',
    denied: 'Notifications are blocked in this browser’s settings.',
    impossible: 'Browsers notify only over HTTPS, or on the node’s own machine.',
  }[allowed];
  return [
    h1('', 'Inbox'),
    div(
      'split',
      div(
        'stack',
        lasting.map(({ item: approval, isEnded }) =>
          h(ApprovalCard, { key: approval.id, approval, isEnded, nameOf }),
        ),
        children,
        waitingCount + calls.length + runCount === 0 &&
          card(
            'Your inbox is empty',
            para(
              'quiet',
              `${me.may.includes('approve') ? `Approvals for the agents of ${node}, ballots` : 'Ballots'} and work for you appear here.`,
            ),
          ),
        inbox.map(drawInboxItem),
        hiddenCount > 0 && para('quiet', `${hiddenCount} more appear as you answer these.`),
        answered.length > 0 &&
          card(
            'Recently answered',
            ul(
              'list',
              answered.map(({ at, how, text, job }) =>
                li(
                  '',
                  small(momentText(at)),
                  ` ${how}`,
                  div('quiet', text),
                  job && pageLink(`jobs/${job.id}`, `Job: ${job.query}`),
                ),
              ),
            ),
          ),
      ),
      div(
        'stack',
        me.may.includes('join') &&
          card(
            'Take part',
            para(
              'quiet',
              me.skill === ''
                ? 'Describe your skills to receive matching questions, calls for bids and ballots.'
                : `Requesters find you as ${me.name} by this description. Clear it to stop receiving work.`,
            ),
            h(
              ActForm,
              {
                buttons: { save: 'Save' },
                onSend: (_, fields) => doAct({ act: 'skill', text: textIn(fields, 'skill') ?? '' }),
              },
              labelled('What you can do', {
                name: 'skill',
                defaultValue: me.skill,
                placeholder: 'Reviews contracts',
              }),
            ),
            para('', small(`Your key, which the node holds: ${me.did}`)),
          ),
        card(
          'Notifications',
          para('', permissionNotice),
          small(
            'For notifications by webhook or e-mail, use the node’s settings notifyUrl and notifyCommand.',
          ),
        ),
      ),
    ),
  ];
}

/** The approver sees the complete action. */
export function ApprovalCard({
  approval,
  isEnded = false,
  nameOf,
}: {
  readonly approval: PendingApproval;
  readonly isEnded?: boolean;
  readonly nameOf: NameOf;
}) {
  const { id, question, from, fromName = '', tokenName, why, at, options, opinions, held } = approval;
  const [given, setGiven] = useState<string>();
  async function onSend(verdict: string, fields: FormData): Promise<void> {
    await postToNode(`approvals/${id}`, {
      verdict,
      reason: textIn(fields, 'reason'),
      option: (verdict === 'approve' && fields.get('option')) || undefined,
    });
    setGiven(verdict === 'approve' ? 'You approved this.' : 'You denied this.');
  }

  const receipt = given ?? (isEnded ? 'Somebody else has answered this, or its work has ended.' : undefined);
  const run = findAskingRun(approval);
  const runPlace = run && `runs/${encodeURIComponent(run)}`;
  const details = held === undefined ? opinions : JSON.parse(held);
  return div(
    { key: id },
    tonedCard(
      receipt === undefined ? 'warning' : 'plain',
      receipt === undefined ? 'Approval wanted' : 'Approval closed',
      para('said', question),
      small(
        [`From ${fromName} (…${from.slice(-8)})`, tokenName && `token ${tokenName}`, why, momentText(at)]
          .filter(Boolean)
          .join(' · '),
      ),
      runPlace && location.hash !== `#/${runPlace}` && para('', pageLink(runPlace, 'Open its run')),
      details !== undefined && drawFields(details, nameOf),
      h(
        ActForm,
        { buttons: { approve: 'Approve', deny: 'Deny' }, draft: id, receipt, onSend },
        options.map((value) => checkable(value, { type: 'radio', name: 'option', value, required: true })),
        // Use a text area. In a one-line field, pressing Enter after a reason for denial would approve.
        labelled('Reason (optional)', { name: 'reason', rows: 1, maxLength: 1_000 }),
      ),
    ),
  );
}

/** Draws each value in a separate box, so that no text can imitate another field. */
function drawFields(value: unknown, nameOf: NameOf): ComponentChildren {
  if (typeof value === 'string' && /^did:key:\w+$/.test(value)) {
    return div({ title: value }, `${nameOf(value)} `, small(`(…${value.slice(-8)})`));
  }
  if (typeof value !== 'object' || value === null) return div('said', String(value));
  const rows = Object.entries(value).map(([name, field]) => [
    tag('dt')('', name),
    tag('dd')('', drawFields(field, nameOf)),
  ]);
  return rows.length === 0 ? JSON.stringify(value) : tag('dl')('', rows);
}

export function drawInboxItem({
  id,
  kind,
  text,
  from,
  fromName,
  untilMs,
  about,
  files = [],
  options = [],
  rule,
}: InboxItem) {
  const { title, answer, pass, field } = kinds[kind];
  function onSend(pressed: string, fields: FormData) {
    if (pressed === 'pass') return doAct({ act: 'pass', item: id });
    const given = fields.getAll('choice').map(String);
    const rankOf = (option: string) => Number(given[options.indexOf(option)]);
    const choice = rule === 'ranked' ? options.filter(rankOf).sort((a, b) => rankOf(a) - rankOf(b)) : given;
    return doAct({
      act: 'answer',
      item: id,
      choice,
      text: textIn(fields, 'text'),
      cost: numberIn(fields, 'cost'),
      minutes: numberIn(fields, 'minutes'),
    });
  }
  const drawOption = (value: string) =>
    rule === 'ranked'
      ? labelled(`Rank of “${value}” (1 is best)`, { name: 'choice', type: 'number', min: 1 })
      : checkable(value, {
          name: 'choice',
          value,
          ...(rule === 'approval' ? { type: 'checkbox' } : { type: 'radio', required: true }),
        });
  const amount = { type: 'number', min: 0, step: 'any' };
  return div(
    { key: id },
    tonedCard(
      'warning',
      title,
      para('said', text),
      para(
        '',
        small(
          `From ${fromName} · until ${momentText(untilMs)} `,
          kind === 'part' && pageLink(`jobs/${about}`, 'See the job'),
        ),
      ),
      h(FileList, { files: files.map((file) => ({ ...file, from })) }),
      h(
        ActForm,
        { buttons: { answer, pass }, draft: id, onSend },
        options.map(drawOption),
        field !== '' && labelled(field, { name: 'text', rows: 3, required: true }),
        kind === 'call' &&
          div(
            'row',
            labelled('Your price', { name: 'cost', ...amount, defaultValue: 0 }),
            labelled('Estimated minutes', { name: 'minutes', ...amount, defaultValue: 10 }),
          ),
      ),
    ),
  );
}

/** Shows the number of waiting items in the tab's title, and notifies about new ones while the tab is hidden. */
export function useNotifications(now: ShownNow | undefined): void {
  const known = useRef<ReadonlySet<string> | undefined>(undefined);
  useEffect(() => {
    if (now === undefined) return;
    const title = `${now.waitingCount > 0 ? `(${now.waitingCount}) ` : ''}${now.node} · ampmesh`;
    if (document.title !== title) document.title = title;
    const all = [
      ...now.approvals.map(({ id, question }) => ({ id, text: question })),
      ...now.questions,
      ...now.inbox,
    ];
    const fresh = all.find(({ id }) => known.current?.has(id) === false);
    known.current = new Set(all.map(({ id }) => id));
    if (fresh === undefined || permission() !== 'granted' || document.hasFocus()) return;
    // Use a timer, because mobile browsers throw here and that must not break rendering.
    setTimeout(() => {
      new Notification('New item in your inbox', {
        body: printableLine(fresh.text, 200),
        tag: fresh.id,
      }).onclick = () => {
        focus();
        location.assign('#/inbox');
      };
    });
  }, [now]);
}
