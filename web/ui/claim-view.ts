/** The view of one claim: its history, its neighbours in the graph, and its conflicts. */
import { h } from 'preact';
import { useMemo } from 'preact/hooks';
import type { Known } from '../../client/graph/index.ts';
import type { ClaimConflict } from '../../crdt/index.ts';
import { claimPlace, statusBadge, useClaims, useMemory, useNames } from './claims.ts';
import { ConflictSides } from './memory-view.ts';
import { drawGraph } from './parts/draw-graph.ts';
import { momentText, shortly } from './parts/format.ts';
import { doAct } from './parts/node-calls.ts';
import {
  card,
  div,
  h1,
  labelled,
  li,
  loading,
  pageLink,
  para,
  pre,
  small,
  strong,
  ul,
} from './parts/tags.ts';
import { ActForm, AtWidth, textIn } from './parts/widgets.ts';

interface ClaimChange {
  readonly at: number;
  readonly author: string;
  readonly key: string;
  readonly value?: Readonly<Record<string, unknown>>;
}

interface Relation {
  readonly kind: string;
  readonly from: string;
  readonly to: string;
}

const drawnMax = 24;
const stances: Readonly<Record<string, string>> = {
  support: 'supports it',
  dispute: 'disputes it',
  abstain: 'abstains',
};

export function ClaimView({
  space,
  id,
  me,
}: {
  readonly me: string | undefined;
  readonly space: string;
  readonly id: string;
}) {
  const nameOf = useNames();
  const { value: found, error } = useMemory<Known>({ what: 'graph', filter: { space, ids: [id] } });
  const claim = found?.[0];
  // The node replays its log for a history: asked again when the claim has changed.
  const seen =
    claim && [claim.status, claim.provenance.seq, ...claim.attestations.map(({ stance }) => stance)].join();
  const history = useMemory<ClaimChange>(
    claim !== undefined && { what: 'history', filter: { space, entity: id, seen } },
    600_000,
  );
  const relations =
    useMemory<Relation>({ what: 'around', filter: { space, entity: id } }, 15_000).value ?? [];
  const conflicts = useMemory<ClaimConflict>(
    Boolean(claim?.conflicts.length) && { what: 'conflicts', filter: { space } },
  ).value;
  const ids = [...new Set([id, ...relations.flatMap(({ from, to }) => [from, to])])];
  const others = useClaims(space, ids);
  const textOf = (one: string) => others.find((other) => other.id === one)?.body.text ?? `…${one.slice(-12)}`;
  const picture = useMemo(
    () =>
      h(AtWidth, { draw: (width) => drawAround(space, ids.slice(0, drawnMax), relations, textOf, width) }),
    [relations, others],
  );
  if (claim === undefined)
    return found === undefined
      ? loading(error)
      : h1('', 'This claim is not on this node, or you cannot read it.');
  const { body, status, lacks } = claim;
  const own = claim.attestations.find(({ author }) => author === me)?.stance ?? 'abstain';
  const [pro, contra] = ['support', 'dispute'].map(
    (said) => claim.attestations.filter(({ stance }) => stance === said).length,
  );
  const end = (one: string) =>
    one === id ? 'this claim' : pageLink(claimPlace(space, one), shortly(textOf(one), 100));
  return [
    div(
      '',
      pageLink(`memory/${space}`, '← Memory'),
      h1('', shortly(body.text, 200)),
      para(
        'row',
        statusBadge(status),
        small(`by ${nameOf(claim.author)}, ${momentText(claim.at)} · ${pro} for, ${contra} against`),
      ),
    ),
    div(
      'split',
      div(
        'stack',
        card(
          'History',
          history.value === undefined && loading(history.error),
          ul(
            'list',
            history.value?.map((change) =>
              li(
                '',
                small(momentText(change.at)),
                ' ',
                strong(nameOf(change.author)),
                ' ',
                describeChange(change, (one) =>
                  one === id ? 'this claim' : `“${shortly(textOf(one), 80)}”`,
                ),
              ),
            ),
          ),
        ),
        card(
          'Relations',
          relations.length === 0 ? para('quiet', 'This claim has no relations.') : picture,
          relations
            .filter(({ from, to }) => from === id || to === id)
            .map(({ from, kind, to }) => para('', end(from), ' ', strong(kind), ' ', end(to))),
        ),
      ),
      div(
        'stack',
        card(
          'Evidence and support',
          body.text.length > 200 && para('said', body.text),
          body.value !== undefined &&
            pre(
              '',
              shortly([body.subject, body.predicate, JSON.stringify(body.value)].join(' ').trim(), 2_000),
            ),
          para('', `Evidence: ${body.evidence?.join('; ') || 'none named'}`),
          (pro !== claim.support || contra !== claim.dispute) &&
            para(
              '',
              `Its status is based on the agents’ stances: ${claim.support} for and ${claim.dispute} against. Only independent agents count: by default one per node, and none on the author’s node.`,
            ),
          lacks !== undefined && para('quiet', `To become a fact, this claim needs ${lacks}.`),
          h(
            ActForm,
            {
              isQuiet: true,
              buttons: {
                support: 'Support',
                dispute: 'Dispute',
                ...(own !== 'abstain' && { abstain: 'Withdraw' }),
              },
              onSend: (act, fields) =>
                doAct({
                  act: act as 'support' | 'dispute' | 'abstain',
                  space,
                  claim: id,
                  evidence: textIn(fields, 'evidence'),
                }),
            },
            own !== 'abstain' && para('', strong(`You ${own} this claim.`)),
            labelled('Your reason or evidence', { name: 'evidence', rows: 2, maxLength: 256 }),
          ),
        ),
        conflicts &&
          card(
            'Conflicts',
            ul(
              'list',
              conflicts
                .filter(({ sides }) => sides.includes(id))
                .map((conflict) => h(ConflictSides, { space, conflict, nameOf })),
            ),
          ),
      ),
    ),
  ];
}

function describeChange({ key, value }: ClaimChange, quote: (id: string) => string): string {
  if (!value) return 'retracts an entry';
  const evidence = value.evidence ? `; evidence: ${[value.evidence].flat().join('; ')}` : '';
  if (key.startsWith('a/')) return `${stances[String(value.stance)]}${evidence}`;
  if (key.startsWith('r/'))
    return `notes that ${quote(String(value.from))} ${value.kind} ${quote(String(value.to))}`;
  if (key.startsWith('x/')) return `retracts it${value.reason ? `: ${value.reason}` : ''}`;
  return `claims “${shortly(String(value.text), 300)}”${evidence}`;
}

/** Draws the graph around a claim, which is the first of `ids`. The layout is computed once. */
function drawAround(
  space: string,
  ids: readonly string[],
  relations: readonly Relation[],
  textOf: (id: string) => string,
  width: number,
) {
  const edges = relations
    .map(({ from, to }) => [ids.indexOf(from), ids.indexOf(to)] as const)
    .filter((ends) => !ends.includes(-1));
  const onChoose = (at: number) => location.assign(`#/${claimPlace(space, ids[at]!)}`);
  const nodes = ids.map((id, at) => ({ name: textOf(id), isMarked: at === 0 }));
  return drawGraph({ title: 'Related claims', nodes, edges, width, onChoose });
}
