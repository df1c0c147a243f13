/** Task boards: the list on the jobs page, and one board with its tasks by state. */
import type { ListedBoards, ShownBoard } from '../../server/web-api/boards.ts';
import { useNode } from './parts/node-data.ts';
import {
  badge,
  card,
  div,
  failure,
  h1,
  loading,
  pageLink,
  para,
  pre,
  rowsTable,
  small,
} from './parts/tags.ts';

const titles: Readonly<Record<string, string>> = {
  ready: 'Ready',
  held: 'Held',
  blocked: 'Blocked',
  landed: 'Landed',
};

export function BoardsCard() {
  const { value = [], error } = useNode<ListedBoards>('page/boards');
  if (value.length === 0 && error === undefined) return null;
  const rows = value.map(({ name, openCount, landedCount }) => [
    pageLink(`boards/${name}`, name),
    openCount,
    landedCount,
  ]);
  return card('Task boards', failure(error), rowsTable(['Board', 'Open', 'Landed'], rows));
}

export function BoardView({ name, task }: { readonly name: string; readonly task: string | null }) {
  const query = task === null ? '' : `?task=${encodeURIComponent(task)}`;
  const { value: board, error } = useNode<ShownBoard>(`page/boards/${encodeURIComponent(name)}${query}`);
  if (board === undefined) return loading(error);
  const columns = board.columns.map(({ state, count, tasks }) => {
    const rows = tasks.map(({ id, title, paths, reason = '' }) => [
      pageLink(`boards/${name}?task=${encodeURIComponent(id)}`, id),
      title,
      paths.join(', '),
      reason,
    ]);
    return card(
      `${titles[state]} (${count})`,
      count === 0 ? para('quiet', 'None.') : rowsTable(['Id', 'Task', 'Paths', 'Details'], rows),
      count > tasks.length && small(`${tasks.length} are shown. "ampmesh task --json" lists all.`),
    );
  });
  const mergeQueue =
    board.mergeQueue === undefined
      ? badge('fault', 'no merge queue is running')
      : badge('good', `merge queue ${board.mergeQueue}`);
  return [
    div(
      '',
      pageLink('jobs', '← Jobs'),
      h1('', name),
      para('row', mergeQueue, small(`At commit ${board.commit.slice(0, 12)}`)),
    ),
    failure(error),
    board.task && drawTask(board.task),
    ...columns,
  ];
}

function drawTask({ id, state, reason, text, notes, rejection, commit }: NonNullable<ShownBoard['task']>) {
  return card(
    `Task ${id}`,
    para(
      'row',
      badge(state === 'landed' ? 'good' : 'plain', state),
      reason,
      commit && small(`Commit ${commit.slice(0, 12)}`),
    ),
    para('said', text),
    notes.map((note) => div({ key: note.number }, small(note.name ?? note.by), para('said', note.text))),
    rejection && pre('', rejection),
  );
}
