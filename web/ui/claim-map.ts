/** Draws a claim among its neighbours, its sources, and the agents that support or dispute it. */
import { h } from 'preact';
import type { Known, KnownRelation } from '../../client/graph/index.ts';
import { printableLine } from '../../protocol/formatting/printable.ts';
import { claimPlace, type NameOf } from './claims.ts';
import { shortly } from './parts/format.ts';

export interface ClaimMap {
  readonly space: string;
  readonly claim: Known;
  readonly relations: readonly KnownRelation[];
  /** The other sides of the claim's open conflicts. */
  readonly rivals: readonly string[];
  readonly textOf: (id: string) => string;
  readonly nameOf: NameOf;
}

export interface Spoke {
  readonly text: string;
  readonly link: string;
  readonly colour: string;
  /** The arrow points at the claim. */
  readonly isIncoming: boolean;
  readonly href?: string;
}

const colours = {
  neighbour: 'var(--brand)',
  source: 'currentColor',
  support: 'var(--good)',
  dispute: 'var(--bad)',
};
const rowHeight = 46;
const charWidth = 7;

/** Disputes come first, so that a limit does not hide them. */
export function listSpokes({ space, claim, relations, rivals, textOf, nameOf }: ClaimMap): Spoke[] {
  const toClaim = (id: string) => ({ text: textOf(id), href: `#/${claimPlace(space, id)}` });
  const agents = (stance: 'support' | 'dispute') =>
    claim.attestations
      .filter((attestation) => attestation.stance === stance)
      .map(({ author }) => ({
        text: nameOf(author),
        link: `${stance}s`,
        colour: colours[stance],
        isIncoming: true,
      }));

  const contradicted = relations.flatMap(({ kind, from, to }) => (kind === 'contradicts' ? [from, to] : []));
  const conflicts = rivals
    .filter((id) => !contradicted.includes(id))
    .map((id) => ({ ...toClaim(id), link: 'conflicts with', colour: colours.dispute, isIncoming: false }));
  const sources = (claim.body.evidence ?? []).map((text) => ({
    text,
    link: 'source',
    colour: colours.source,
    isIncoming: true,
  }));
  const neighbours = relations.map(({ kind, from, to }) => ({
    ...toClaim(to === claim.id ? from : to),
    link: kind,
    colour: kind === 'contradicts' ? colours.dispute : colours.neighbour,
    isIncoming: to === claim.id,
  }));

  const author = { text: nameOf(claim.author), link: 'author', colour: colours.source, isIncoming: true };
  const spokes = [
    ...agents('dispute'),
    ...conflicts,
    author,
    ...sources,
    ...neighbours,
    ...agents('support'),
  ];
  return spokes.sort((a, b) => Number(b.colour === colours.dispute) - Number(a.colour === colours.dispute));
}

/** Arrows run from left to right, with the claim in the middle. */
export function drawClaimMap(spokes: readonly Spoke[], width: number) {
  const columns = [spokes.filter((spoke) => spoke.isIncoming), spokes.filter((spoke) => !spoke.isIncoming)];
  const height = rowHeight * Math.max(2, ...columns.map(({ length }) => length));
  const centre = { x: width / 2, y: height / 2 };
  const boxWidth = 0.39 * width;

  function drawSpoke({ text, link, colour, isIncoming, href }: Spoke, at: number, column: readonly Spoke[]) {
    const x = isIncoming ? 1 : width - boxWidth - 1;
    const y = centre.y + rowHeight * (at - (column.length - 1) / 2);
    const edgeX = isIncoming ? x + boxWidth : x;
    const bendX = (edgeX + centre.x) / 2;
    const shorten = (line: string) => shortly(printableLine(line), Math.floor((boxWidth - 16) / charWidth));

    return h(
      href === undefined ? 'g' : 'a',
      { href },
      h('title', null, `${link}: ${shortly(text, 300)}`),
      h('path', {
        d: `M${edgeX} ${y}C${bendX} ${y} ${bendX} ${centre.y} ${centre.x} ${centre.y}`,
        stroke: colour,
        fill: 'none',
      }),
      h('path', { d: `M${isIncoming ? edgeX : edgeX - 7} ${y - 4}l7 4l-7 4z`, fill: colour }),
      h('rect', { x, y: y - 20, width: boxWidth, height: 40, rx: 6, stroke: colour, fill: 'var(--ground)' }),
      h('text', { x: x + 8, y: y - 4, 'font-size': 11, 'font-weight': 600 }, shorten(link)),
      h('text', { x: x + 8, y: y + 12, 'font-size': 13 }, shorten(text)),
    );
  }

  return h(
    'svg',
    {
      viewBox: `0 0 ${width} ${height}`,
      role: 'group',
      'aria-label': 'Neighbours, sources and disputes',
      fill: 'currentColor',
    },
    columns.map((column) => column.map(drawSpoke)),
    h(
      'circle',
      { cx: centre.x, cy: centre.y, r: 11, fill: colours.neighbour },
      h('title', null, 'This claim'),
    ),
  );
}
