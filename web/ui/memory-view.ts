/** The knowledge graph view of one space: present values, semantic search, conflicts side by side, and a heat map of traces. */
import { h } from 'preact';
import type { Known, SensedMark } from '../../client/graph/index.ts';
import type { ClaimConflict } from '../../crdt/index.ts';
import { drawClaim, type NameOf, useClaims, useMemory, useNames } from './claims.ts';
import { momentText } from './parts/format.ts';
import { useNode } from './parts/node-data.ts';
import { pageHead } from './parts/page-parts.ts';
import {
  badge,
  card,
  div,
  failure,
  labelled,
  li,
  loading,
  para,
  small,
  strong,
  tag,
  ul,
} from './parts/tags.ts';
import { textIn, useFirst } from './parts/widgets.ts';
import { ValuesTable } from './values-table.ts';

/** The minimum score of a search hit. Unrelated claims mostly stay below it. */
const matchMin = 0.18;

export const cutNote = (items: readonly unknown[] | undefined, advice: string) =>
  items?.length === 100 && para('quiet', `These are the first 100. ${advice}`);

export function MemoryPage({ space, text }: { readonly space: string; readonly text: string }) {
  const nameOf = useNames();
  const spaces =
    useNode<readonly { id: string; name: string; at?: number }[]>('page/spaces', { pace: 'slow' }).value ??
    [];
  const { value: found, error } = useMemory<Known>(
    { what: text === '' ? 'newest' : 'graph', filter: { space }, ...(text !== '' && { text }) },
    text === '' ? 'usual' : 'slow',
  );
  const isWide = text !== '' && space === 'commons';
  // With `min`, thirty spaces do not each wait for the embedding model.
  const inJobs = useMemory<Known & { space: string }>(
    isWide && { what: 'in-jobs', text, filter: { space, min: 0 } },
    'slow',
  );
  const rankedClaims = [...(found ?? []).map((claim) => ({ ...claim, space })), ...(inJobs.value ?? [])]
    .filter(({ score = 1 }) => score >= matchMin)
    .sort((a, b) => (b.score ?? 0) - (a.score ?? 0));
  const conflicts =
    useMemory<ClaimConflict>({ what: 'conflicts', filter: { space, status: 'open' } }).value ?? [];
  const traces = useMemory<SensedMark>({ what: 'traces', filter: { space } }).value ?? [];
  const [claims, more] = useFirst(rankedClaims, 20);
  const [someConflicts, moreConflicts] = useFirst(conflicts, 4);
  function go(form: HTMLFormElement): void {
    const fields = new FormData(form);
    location.assign(`#/memory/${fields.get('space')}?q=${encodeURIComponent(textIn(fields, 'q') ?? '')}`);
  }
  function onSubmit(event: SubmitEvent): void {
    event.preventDefault();
    go(event.currentTarget as HTMLFormElement);
  }
  const options = [{ id: 'commons', name: 'commons (everybody)', at: 0 }, ...spaces].map(({ id, name, at }) =>
    tag('option')({ value: id, selected: id === space }, at ? `${momentText(at)} ${name}` : name),
  );
  return [
    pageHead('Knowledge'),
    tag('form')(
      { class: 'card row fields', role: 'search', onSubmit },
      tag('label')(
        '',
        small('Space'),
        tag('select')(
          { name: 'space', onChange: (event: { target: HTMLSelectElement }) => go(event.target.form!) },
          options,
        ),
      ),
      labelled('Semantic search', { name: 'q', type: 'search', defaultValue: text, maxLength: 2_000 }),
      tag('button')('primary', 'Search'),
    ),
    space === 'commons' && text === '' && h(ValuesTable, { nameOf }),
    div(
      'split',
      card(
        text === '' ? 'Newest claims' : 'Most similar claims',
        found === undefined && loading(error),
        failure(inJobs.error),
        isWide &&
          para('quiet', 'The search covers the commons (the mesh-wide space) and the latest 30 jobs.'),
        found !== undefined &&
          rankedClaims.length === 0 &&
          para('quiet', text === '' ? 'Nothing was written here yet.' : 'No claim matches this search.'),
        ul(
          'list',
          claims.map((claim) =>
            li(
              { key: claim.space + claim.id },
              drawClaim(claim.space, claim, nameOf),
              claim.space !== space &&
                small(`In the job: ${spaces.find(({ id }) => id === claim.space)?.name ?? ''}`),
            ),
          ),
        ),
        more ||
          cutNote(
            rankedClaims.filter((claim) => claim.space === space),
            'Search to find others.',
          ),
      ),
      div(
        'stack',
        card(
          'Open conflicts',
          conflicts.length === 0 && para('quiet', 'None.'),
          ul(
            'list',
            someConflicts.map((conflict) => h(ConflictSides, { key: conflict.id, space, conflict, nameOf })),
          ),
          moreConflicts || cutNote(conflicts, '“ampmesh graph” lists all of them.'),
        ),
        card(
          'Traces',
          para(
            'quiet',
            'Agents leave traces for each other where they work (stigmergy). Traces fade over time.',
          ),
          traces.length === 0 ? para('quiet', 'No agent has left a trace here.') : drawHeat(traces),
          cutNote(traces, '“ampmesh traces” lists all of them.'),
        ),
      ),
    ),
  ];
}

export function ConflictSides({
  space,
  conflict,
  nameOf,
}: {
  space: string;
  conflict: ClaimConflict;
  nameOf: NameOf;
}) {
  const sides = useClaims(space, conflict.sides).map((side) =>
    div(
      '',
      drawClaim(space, side, nameOf),
      para('', small(`Evidence: ${side.body.evidence?.join('; ') || 'none named'}`)),
    ),
  );
  const kind =
    conflict.kind === 'exclusive-values' ? 'Different values for one thing' : 'These contradict each other';
  return li(
    '',
    div('row', badge(conflict.status === 'open' ? 'warning' : 'good', conflict.status), small(kind)),
    div('sides', sides),
  );
}

/** Warm where agents reinforce a place, cold where they warn off it. */
function drawHeat(traces: readonly SensedMark[]) {
  const strongest = Math.max(...traces.map(({ amount }) => Math.abs(amount)));
  const cells = traces.map(({ location, kind, amount }) => {
    const heat = `${amount < 0 ? '#4a7bd8' : 'var(--accent)'} ${Math.round((55 * Math.abs(amount)) / strongest)}%`;
    return div(
      { style: { background: `color-mix(in srgb, ${heat}, var(--ground))` } },
      strong(location),
      div('', `${kind}, strength ${amount.toFixed(1)}`),
    );
  });
  return div('heat', cells);
}
