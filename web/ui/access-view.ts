/** The access logs of the folders that the node's machine shares. */
import { describeAccess, describeRule, type SharedFolderAccess } from '../../client/documents/index.ts';
import { usePolled } from './parts/node-calls.ts';
import { card, div, h1, loading, para, rowsTable } from './parts/tags.ts';

export function AccessView() {
  const { value, error } = usePolled<readonly SharedFolderAccess[]>('page/access', 3_000);
  const drawFolder = ({ name, rule, entries, hasMore }: SharedFolderAccess) =>
    card(
      name,
      para('quiet', `${name} ${describeRule(rule)}.`),
      entries.length === 0
        ? para('quiet', 'No requests.')
        : rowsTable(
            ['When', 'For', 'Request', 'Sent'],
            entries
              .toReversed()
              .map((entry) => [new Date(entry.at).toLocaleString(), ...Object.values(describeAccess(entry))]),
          ),
      hasMore && para('quiet', `For earlier entries, run: ampmesh access log ${name} --limit 1000`),
    );
  return div(
    '',
    h1('', 'Access'),
    value === undefined ? loading(error) : value.map(drawFolder),
    value?.length === 0 && para('quiet', 'This machine shares no folder.'),
  );
}
