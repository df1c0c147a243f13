/** The present values of the commons, with the agents for and against each. */
import type { CountedBelief } from '../../crdt/graph/index.ts';
import { claimPlace, type NameOf, statusBadge, useMemory } from './claims.ts';
import { momentText, shortly } from './parts/format.ts';
import { card, div, loading, pageLink, para, rowsTable, small } from './parts/tags.ts';
import { useFirst } from './parts/widgets.ts';

const space = 'commons';
const namedMax = 5;
/** The most that the node sends. */
const valuesMax = 100;

const valueText = (value: unknown) => shortly(JSON.stringify(value), 80);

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
    return dids.slice(0, namedMax).map(nameOf).join(', ') + (rest > 0 ? ` and ${rest} more` : '') || 'nobody';
  }

  const rows = shown.map(({ subject, predicate, value, status, agents, opponents, since, claim, rivals }) => [
    [
      pageLink(claimPlace(space, claim.id), shortly(claim.body.text, 160)),
      div('', small(`${shortly(subject, 40)} · ${shortly(predicate, 40)} · ${valueText(value)}`)),
      rivals.length > 0 &&
        div('', small(shortly(`Rivals: ${rivals.map((one) => valueText(one.value)).join(', ')}`, 160))),
    ],
    statusBadge(status),
    listNames(agents),
    listNames(opponents),
    momentText(since),
  ]);

  return card(
    'Present values',
    beliefs === undefined && loading(error),
    beliefs?.length === 0 && para('quiet', 'No value is known yet. Report one with “ampmesh graph set”.'),
    rows.length > 0 && div('values', rowsTable(['Claim', 'Status', 'For', 'Against', 'Since'], rows)),
    more ||
      (beliefs?.length === valuesMax &&
        para('quiet', `These are ${valuesMax} of the values. “ampmesh graph get SUBJECT” shows any other.`)),
  );
}
