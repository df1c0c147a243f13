/** The machines that share with the user, each with its sources and what those could not read. */
import { h } from 'preact';
import { type Catalogue, lacksData, quoteName, type SourceName } from '../../protocol/sources/index.ts';
import type { ShownMachine } from '../../server/web-api/sources.ts';
import { viewLink } from './explore/record-list.ts';
import { useSources } from './explore/source-calls.ts';
import { counted } from './parts/format.ts';
import { icon } from './parts/icons.ts';
import { badge, card, div, failure, li, para, small, strong, ul } from './parts/tags.ts';
import { useFirst } from './parts/widgets.ts';

const isSilent = ({ sources }: ShownMachine) => sources.every(({ absence }) => absence);
const listSources = ({ sources }: ShownMachine) => sources.map(({ name }) => name).sort();

/** A team that shares only documents sees only its folders. */
export function MachinesCard() {
  const { value: machines = [], error } = useSources('machines', {});
  const hasRecords = machines.some(({ sources }) => sources.some((source) => source.hasRecords));
  const catalogue = useSources('catalogue', hasRecords ? {} : undefined);
  const coverage = catalogue.value?.coverage;
  const gaps = Map.groupBy(coverage?.gaps.filter(lacksData) ?? [], ({ machine }) => machine);
  const [shown, more] = useFirst(
    machines.toSorted((a, b) => Number(gaps.has(b.name)) - Number(gaps.has(a.name))),
    20,
  );
  if (!hasRecords) return failure(error);

  function drawState(machine: ShownMachine) {
    if (isSilent(machine)) return badge('fault', 'No answer');
    if (coverage === undefined) return catalogue.error === undefined && badge('busy', 'Asking');
    return gaps.has(machine.name) ? badge('warning', 'Partly read') : badge('good', 'Answered');
  }

  const drawMachine = (machine: ShownMachine) =>
    li(
      { key: machine.name },
      div(
        'thing',
        icon('machine'),
        div('grow', strong(machine.name), ' ', small(machine.labels.join(' · '))),
        drawState(machine),
      ),
      isSilent(machine)
        ? div('files quiet', `Not searched: ${listSources(machine).join(', ')}`)
        : listSources(machine).map((source) =>
            h(SourceRow, { machine: machine.name, source, catalogue: catalogue.value }),
          ),
    );
  return card(
    'Machines',
    coverage &&
      para(
        'quiet',
        `${coverage.machines.answered} of ${counted(coverage.machines.total, 'machine')} answered.`,
      ),
    failure(catalogue.error),
    gaps.get(undefined)?.map(({ text }) => para('notice warning', text)),
    ul('list', shown.map(drawMachine)),
    more,
  );
}

function SourceRow({
  machine,
  source,
  catalogue,
}: SourceName & { readonly catalogue: Catalogue | undefined }) {
  const isOwn = (name: Partial<SourceName>) => name.machine === machine && name.source === source;
  const { logs = [], tables = [] } = catalogue?.entries.find(({ sources }) => sources.some(isOwn)) ?? {};
  const scope = { on: machine, owner: source };
  const [links, more] = useFirst(
    [
      ...logs.map(({ name }) => viewLink({ ...scope, path: `${name}*` }, '', name)),
      ...tables.map(({ name }) =>
        viewLink({ ...scope, tab: 'sql', sql: `SELECT * FROM ${quoteName(name)} LIMIT 20` }, '', name),
      ),
    ],
    8,
  );

  const gaps = catalogue?.coverage.gaps.filter((gap) => isOwn(gap) && lacksData(gap));
  return div(
    'files',
    div('row links', strong(source), links, more),
    gaps?.map(({ text }) => para('notice warning', text)),
  );
}
