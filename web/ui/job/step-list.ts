/** The steps of a job in words: each can be read whole, and a member can review it. */
import { h } from 'preact';
import { useState } from 'preact/hooks';
import type { JobStory } from '../../../server/web-api/browser/api-types.ts';
import { saveAs } from '../parts/agent-files.ts';
import { momentText } from '../parts/format.ts';
import { Prose } from '../parts/markdown.ts';
import { doAct } from '../parts/node-calls.ts';
import { badge, button, div, labelled, li, para, pre, small, span, strong, tag, ul } from '../parts/tags.ts';
import { ActForm, Dialog, textIn, useFirst } from '../parts/widgets.ts';
import { Excerpt } from './graph-node.ts';
import type { JobMoment } from './job-snapshot.ts';
import { type JobStep, nameIn } from './steps.ts';

interface StepListProps {
  readonly moment: JobMoment;
  readonly steps: readonly JobStep[];
  /** The viewer, while they may speak in the job. */
  readonly speaker: string | undefined;
}

const headline = (story: JobStory, { at, agent, verb }: JobStep) =>
  span('grow', small(momentText(at)), ' ', strong(nameIn(story, agent)), ` ${verb}`);

export function StepList(props: StepListProps) {
  const [reviewed, onReview] = useState<JobStep>();
  const [shown, more] = useFirst(props.steps.toReversed(), 12);
  return div(
    'card',
    tag('details')(
      // A member reviews the parts here.
      { open: props.speaker !== undefined },
      tag('summary')('', 'Every step, the latest first'),
      ul(
        'list',
        shown.map((step) => h(StepRow, { ...props, key: step.id, step, onReview })),
      ),
      more,
    ),
    reviewed && h(ReviewDialog, { ...props, step: reviewed, onClose: () => onReview(undefined) }),
  );
}

function StepRow({
  moment: { story, view, files },
  step,
  speaker,
  onReview,
}: StepListProps & { readonly step: JobStep; onReview(step: JobStep): void }) {
  const { id, text, entry } = step;
  const part = view.contributions.find((contribution) => contribution.id === id);
  const concern = view.concerns.find((jobConcern) => jobConcern.id === id);
  const certificate = story.certificates[id];
  const mayAnswer = speaker !== undefined && part !== undefined && part.supersededBy === undefined;
  const isOwn = step.agent === speaker;

  return li(
    '',
    div(
      'row',
      headline(story, step),
      part?.supersededBy !== undefined && badge('plain', 'Revised since'),
      concern && (concern.isOpen ? badge('warning', 'Open') : badge('good', 'Settled')),
      certificate &&
        (certificate.isValid
          ? badge('good', 'Certificate verified')
          : badge('fault', 'Certificate not valid')),
      mayAnswer && button(isOwn ? 'Revise' : 'Review', () => onReview(step), 'slight'),
    ),
    div('quiet', h(Excerpt, { text, files })),
    certificate &&
      entry?.type === 'decided' && [
        pre(
          '',
          certificate.text.replace(/did:key:\w+/g, (did) => nameIn(story, did)),
        ),
        button(
          'Download the certificate',
          () => saveAs('certificate.json', JSON.stringify(entry.certificate)),
          'slight',
        ),
      ],
  );
}

/** A dialog outside the step list, because the list keeps updating while the user types. */
function ReviewDialog({
  moment: { story, view, files },
  step: { id, agent, text },
  speaker,
  onClose,
}: StepListProps & { readonly step: JobStep; onClose(): void }) {
  const isOwn = agent === speaker;
  const isRevised = view.contributions.some(
    (contribution) => contribution.id === id && contribution.supersededBy !== undefined,
  );
  async function onSend(pressed: string, fields: FormData): Promise<void> {
    const said = textIn(fields, 'text') ?? '';
    if (said === '' && pressed !== 'accept') throw new Error('Say what should be different.');
    const open = view.concerns.find((concern) => concern.isOpen && concern.about.includes(id));
    await doAct({
      act: pressed as 'concern' | 'change' | 'accept' | 'revise',
      space: story.head.space!,
      of: id,
      text: said,
      concern: open?.id,
    });
    onClose();
  }
  return h(
    Dialog,
    { title: `The part of ${nameIn(story, agent)}`, onClose },
    isRevised && para('failed', 'The author has since revised this part.'),
    h(
      ActForm,
      {
        buttons: isOwn
          ? { revise: 'Send the revision' }
          : { concern: 'Raise a concern', change: 'Ask for a change', accept: 'Accept' },
        onSend,
      },
      labelled(isOwn ? 'Your part' : 'What should be different', {
        name: 'text',
        rows: 3,
        defaultValue: isOwn ? text : '',
      }),
    ),
    !isOwn && h(Prose, { text, files }),
  );
}
