/** Who may do what on the node's machine, and the access logs of its parts. */

import {
  accessColumns,
  describeAccess,
  describeRule,
  type SharedFolderAccess,
} from '../../apps/documents/client/index.ts';
import { countOf } from '../../protocol/formatting/count-of.ts';
import {
  type AccessOverview,
  describePermission,
  describeRequests,
  describeSubject,
  permissionColumns,
  requestColumns,
} from '../../server/web-api/browser/access-rows.ts';
import { useNode } from './parts/node-data.ts';
import { card, h1, loading, para, rowsTable } from './parts/tags.ts';

export function AccessView() {
  const { value, error } = useNode<readonly SharedFolderAccess[]>('page/access');
  const overview = useNode<AccessOverview>('page/permissions', { pace: 'slow' });
  const drawFolder = ({ name, rule, entries, hasMore, damagedCount }: SharedFolderAccess) =>
    card(
      name,
      para('quiet', `It ${describeRule(rule)}.`),
      entries.length === 0
        ? para('quiet', 'No requests.')
        : rowsTable(
            [...accessColumns],
            describeAccess(entries, (at) => new Date(at).toLocaleString()).reverse(),
          ),
      damagedCount > 0 && para('quiet', `${countOf(damagedCount, 'damaged line')} could not be read.`),
      hasMore && para('quiet', `For earlier entries, run: ampmesh access log ${name} --limit 1000`),
    );
  const isOpen = ({ rule }: SharedFolderAccess) => Number(rule.audience === undefined);
  return [
    h1('', 'Access'),
    value === undefined ? loading(error) : value.toSorted((a, b) => isOpen(a) - isOpen(b)).map(drawFolder),
    value?.length === 0 && para('quiet', 'This machine shares no folder.'),
    overview.value === undefined ? loading(overview.error) : drawOverview(overview.value),
  ];
}

const requestRowsMax = 100;

function drawOverview({ people, requests, problem }: AccessOverview) {
  const rows = requests
    .slice(-requestRowsMax)
    .map((row) => describeRequests(row, (at) => new Date(at).toLocaleString()));
  return [
    problem !== undefined && para('quiet', problem),
    card(
      'Agents, models and queues',
      rows.length === 0
        ? para('quiet', 'Nothing in the last seven days.')
        : rowsTable(requestColumns, rows.reverse()),
      para('quiet', 'For earlier entries, run: ampmesh access log --limit 1000'),
    ),
    people.map((person) =>
      card(
        `What ${person.name} may do`,
        para('quiet', describeSubject(person)),
        rowsTable(permissionColumns, person.rows.map(describePermission)),
      ),
    ),
  ];
}
