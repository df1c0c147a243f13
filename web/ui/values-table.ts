/** The present values of the commons, with the agents for and against each. */
import type { CountedBelief } from '../../crdt/graph/index.ts';
import { claimPlace, type NameOf, useMemory } from './claims.ts';
import { momentText, shortly } from './parts/format.ts';
import { card, div, loading, pageLink, para, rowsTable, small } from './parts/tags.ts';
import { useFirst } from './parts/widgets.ts';

const space = 'commons';
/** A value has no status badge, because its claim has one, which only independent agents decide. */
const standings = {
  fact: 'Confirmed by independent agents',
  hypothesis: 'Leads, but is not confirmed',
  contested: 'Has no majority, or a newer rival',
};
const namedMax = 5;
/** The most that the node sends. */
const valuesMax = 100;

/** An object reads as its fields, such as `cause: a bad release, remedy: roll back`. */
function describeValue(value: unknown): string {
  if (typeof value !== 'object' || value === null) return String(value);
  if (Array.isArray(value)) return value.map(describeValue).join(', ');
  return Object.entries(value)
    .map(([name, cell]) => `${name}: ${describeValue(cell)}`)
    .join(', ');
}

const valueText = (value: unknown) => shortly(describeValue(value), 160);
/** Programs put ids into their subjects. The end of a UUID tells two of them apart. */
const subjectText = (subject: string) =>
  shortly(subject.replaceAll(/(?:[\da-f]{4,8}-){4}[\da-f]{6}([\da-f]{6})/g, '…$1'), 60);

interface ValuesProps {
  readonly nameOf: NameOf;
  /** Shows few rows at first, and no empty table. */
  readonly isBrief?: boolean;
}

export function ValuesTable({ nameOf, isBrief }: ValuesProps) {
  const { value: beliefs, error } = useMemory<CountedBelief>({ what: 'beliefs', filter: { space } });
  const [shown, more] = useFirst(beliefs ?? [], isBrief ? 5 : 20);
  if (isBrief && shown.length === 0) return null;

  function listNames(dids: readonly string[]): string {
    const rest = dids.length - namedMax;
    const names = dids.slice(0, namedMax).map(nameOf).join(', ');
    if (rest > 0) return `${names} and ${rest} more`;
    return names || 'nobody';
  }

  const rows = shown.map(({ subject, predicate, value, status, agents, opponents, since, claim, rivals }) => [
    [
      pageLink(claimPlace(space, claim.id), valueText(value)),
      div('', small(`${subjectText(subject)} · ${shortly(predicate, 40)}`)),
      rivals.length > 0 &&
        div('', small(shortly(`Rivals: ${rivals.map((rival) => valueText(rival.value)).join('; ')}`, 160))),
    ],
    small(standings[status]),
    listNames(agents),
    listNames(opponents),
    momentText(since),
  ]);

  return card(
    'Present values',
    beliefs === undefined && loading(error),
    beliefs?.length === 0 && para('quiet', 'No value is known yet. Report one with “ampmesh graph set”.'),
    rows.length > 0 &&
      div('values', rowsTable(['Value', 'Standing', 'Held by', 'Opposed by', 'Since'], rows)),
    more ||
      (beliefs?.length === valuesMax &&
        para('quiet', `These are ${valuesMax} of the values. “ampmesh graph get SUBJECT” shows any other.`)),
  );
}
