/** The view of one claim: its history, its neighbours in the graph, and its conflicts. */
import { h } from 'preact';
import type { Known, KnownRelation } from '../../client/graph/index.ts';
import type { ClaimConflict } from '../../crdt/index.ts';
import { drawClaimMap, listSpokes } from './claim-map.ts';
import { claimPlace, statusBadge, useClaims, useMemory, useNames } from './claims.ts';
import { ConflictSides, cutNote } from './memory-view.ts';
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
  // The history is asked for again when the claim has changed.
  const seen =
    claim && [claim.status, claim.provenance.seq, ...claim.attestations.map(({ stance }) => stance)].join();
  const history = useMemory<ClaimChange>(
    claim !== undefined && { what: 'history', filter: { space, entity: id, seen } },
    'slow',
  );
  const relations = useMemory<KnownRelation>({ what: 'around', filter: { space, entity: id } }).value ?? [];
  const conflicts = useMemory<ClaimConflict>(
    Boolean(claim?.conflicts.length) && { what: 'conflicts', filter: { space, entity: id } },
  ).value;
  const sides = (conflicts ?? []).flatMap((conflict) =>
    conflict.status === 'open' ? conflict.sides.slice(-drawnMax) : [],
  );
  const ids = [...new Set([id, ...sides, ...relations.flatMap(({ from, to }) => [from, to])])];
  const others = useClaims(space, ids);
  const textOf = (claimId: string) =>
    others.find((other) => other.id === claimId)?.body.text ?? `…${claimId.slice(-12)}`;
  if (claim === undefined) {
    return found === undefined
      ? loading(error)
      : h1('', 'This claim is not on this node, or you cannot read it.');
  }
  const { body, status, lacks } = claim;
  const agrees = (other: Known) =>
    body.value !== undefined && JSON.stringify(other.body.value) === JSON.stringify(body.value);
  const rivals = others
    .filter(
      (other) =>
        other.id !== id && sides.includes(other.id) && other.status !== 'retracted' && !agrees(other),
    )
    .map((other) => other.id);
  const spokes = listSpokes({ space, claim, relations, rivals, textOf, nameOf });
  const ownStance = claim.attestations.find(({ author }) => author === me)?.stance ?? 'abstain';
  const pro = claim.attestations.filter(({ stance }) => stance === 'support').length;
  const contra = claim.attestations.filter(({ stance }) => stance === 'dispute').length;
  const isAllCounted = pro === claim.support && contra === claim.dispute;
  const end = (claimId: string) =>
    claimId === id ? 'this claim' : pageLink(claimPlace(space, claimId), shortly(textOf(claimId), 100));
  return [
    div(
      '',
      pageLink(`memory/${space}`, '← Knowledge'),
      h1('', shortly(body.text, 200)),
      para(
        'row',
        statusBadge(status),
        small(
          `by ${nameOf(claim.author)}, ${momentText(claim.at)} · ${claim.support} for, ${claim.dispute} against`,
        ),
        claim.expiresAt !== undefined && small(`expires ${new Date(claim.expiresAt).toLocaleString()}`),
      ),
    ),
    div(
      'split',
      div(
        'stack',
        card(
          'Relations',
          h(AtWidth, { draw: (width) => drawClaimMap(spokes.slice(0, drawnMax), width) }),
          spokes.length > drawnMax && para('quiet', `The picture shows the first ${drawnMax} links.`),
          relations.map(({ from, kind, to }) => para('', end(from), ' ', strong(kind), ' ', end(to))),
          cutNote(relations, '“ampmesh graph export” has all relations.'),
        ),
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
                describeChange(change, (claimId) =>
                  claimId === id ? 'this claim' : `“${shortly(textOf(claimId), 80)}”`,
                ),
              ),
            ),
          ),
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
          !isAllCounted &&
            para(
              '',
              'Not every stance in its history is counted. Only independent agents decide a claim’s status: by default one for each node, and none on the author’s node.',
            ),
          lacks !== undefined && para('quiet', `To become a fact, this claim needs ${lacks}.`),
          h(
            ActForm,
            {
              isQuiet: true,
              isCleared: true,
              buttons: {
                support: 'Support',
                dispute: 'Dispute',
                ...(ownStance !== 'abstain' && { abstain: 'Withdraw' }),
              },
              onSend: (act, fields) =>
                doAct({
                  act: act as 'support' | 'dispute' | 'abstain',
                  space,
                  claim: id,
                  evidence: textIn(fields, 'evidence'),
                }),
            },
            ownStance !== 'abstain' && para('', strong(`You ${ownStance} this claim.`)),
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
  if (value.isUnavailable) return 'claims a text that has expired or is not on this node';
  const evidence = value.evidence ? `; evidence: ${[value.evidence].flat().join('; ')}` : '';
  if (key.startsWith('a/')) return `${stances[String(value.stance)]}${evidence}`;
  if (key.startsWith('r/')) {
    return `notes that ${quote(String(value.from))} ${value.kind} ${quote(String(value.to))}`;
  }
  if (key.startsWith('x/')) return `retracts it${value.reason ? `: ${value.reason}` : ''}`;
  return `claims “${shortly(String(value.text), 300)}”${evidence}`;
}
