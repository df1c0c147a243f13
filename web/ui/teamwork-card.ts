/** The latest coalitions and votes, each with a link to its card in the timeline. */
import type { ShownTimeline } from '../../server/web-api/browser/api-types.ts';
import { momentText, shortly } from './parts/format.ts';
import { useNode } from './parts/node-data.ts';
import { card, pageLink, rowsTable } from './parts/tags.ts';
import { useFirst } from './parts/widgets.ts';

export function TeamworkCard() {
  const entries = useNode<ShownTimeline>('page/timeline').value?.entries ?? [];
  const openings = entries.filter(({ kind, topic }) => topic && (kind === 'goal' || kind === 'question'));
  const [shown, more] = useFirst(openings.reverse(), 10);
  if (shown.length === 0) return null;

  const rows = shown.map(({ who, what, topic, atMs }) => [
    pageLink(`timeline/${encodeURIComponent(topic!)}`, shortly(`${who} ${what}`, 110)),
    momentText(atMs),
  ]);
  return card('Coalitions and votes', rowsTable(['Event', 'Started'], rows), more);
}
