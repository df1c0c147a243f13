/** The access logs of the folders that the node's machine shares. */
import {
  accessColumns,
  describeAccess,
  describeRule,
  type SharedFolderAccess,
} from '../../apps/documents/client/index.ts';
import { countOf } from '../../protocol/count-of.ts';
import { usePolled } from './parts/node-calls.ts';
import { card, h1, loading, para, rowsTable } from './parts/tags.ts';

export function AccessView() {
  const { value, error } = usePolled<readonly SharedFolderAccess[]>('page/access', 3_000);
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
  ];
}
