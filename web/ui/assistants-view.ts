/** Coding assistants: who works on what, and the lessons that they have written. */
import type { ShownAssistants, ShownLessons } from '../../server/web-api/assistants.ts';
import { useNode } from './parts/node-data.ts';
import { badge, card, div, failure, h1, loading, pageLink, para, rowsTable, small } from './parts/tags.ts';

const filesShownMax = 8;

export function AssistantsView() {
  const open = useNode<ShownAssistants>('page/assistants');
  // Reading lessons sends requests to colleagues' machines.
  const written = useNode<ShownLessons>('page/lessons', { pace: 'shares' });
  return [
    h1('', 'Assistants'),
    card(
      'Who works on what',
      open.value ? [failure(open.error), drawAssistants(open.value)] : loading(open.error),
    ),
    card(
      'Lessons',
      written.value ? [failure(written.error), drawLessons(written.value)] : loading(written.error),
    ),
  ];
}

function drawAssistants(assistants: ShownAssistants) {
  if (assistants.length === 0) {
    return para('quiet', 'No open assistant shares its work. Run "ampmesh mcp install".');
  }

  const rows = assistants.map(({ did, name, announced, files }) => [
    pageLink(`agents/${did}`, name),
    announced.map((text) => div('', text)),
    [
      files.slice(0, filesShownMax).join(', '),
      files.length > filesShownMax && small(`and ${files.length - filesShownMax} more`),
    ],
  ]);
  return rowsTable(['Assistant', 'Work and skills', 'Edited recently'], rows);
}

function drawLessons({ lessons, count, gaps }: ShownLessons) {
  const rows = lessons.map(({ by, date, text, support, isDisputed }) => [
    para('said', text),
    [by, small(date)],
    isDisputed ? badge('fault', 'disputed') : badge(support > 0 ? 'good' : 'plain', `${support} confirmed`),
  ]);
  return [
    count === 0
      ? para('quiet', 'No lesson is shared with you yet.')
      : rowsTable(['Lesson', 'Author', 'Votes'], rows),
    count > lessons.length && small(`The newest ${lessons.length} of ${count} are shown.`),
    gaps.map((gap) => para('quiet', gap)),
  ];
}
