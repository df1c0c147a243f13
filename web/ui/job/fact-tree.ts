/** What a job knows, below its question. Each fact hangs from the fact that led to its holder. */
import { type ComponentChildren, h } from 'preact';
import type { Evidence, PooledFact } from '../../../protocol/job/messages.ts';
import { claimPlace, statusBadge } from '../claims.ts';
import { shortly } from '../parts/format.ts';
import { badge, div, li, pageLink, small, span, strong, ul } from '../parts/tags.ts';
import { drawAgent, drawNode, Excerpt } from './graph-node.ts';
import type { JobMoment } from './job-snapshot.ts';
import { listRaised } from './objections.ts';
import { nameIn } from './steps.ts';

/** Deeper facts are not indented further, so that a long chain fits on a phone. */
const indentsMax = 4;

const isSame = (a: Evidence, b: Evidence) => a.by === b.by && a.text === b.text;

export function drawFacts(moment: JobMoment) {
  const { story, view, teamWork, pooling, answer } = moment;
  const facts = view.team?.facts ?? pooling?.facts ?? [];
  const { sources = [], unfollowed = [] } = teamWork ?? {};

  function drawFact(fact: PooledFact, at = -1) {
    const { by, holder, place, text, clue, link } = fact;
    const cause = facts[clue ?? -1];
    const disputed = facts[fact.disputes ?? -1];
    const critics = facts.filter(({ disputes }) => disputes === at).map((fact) => fact.by);
    const isFirst = facts.findIndex((fact) => fact.by === by) === at;
    const verb = isFirst && holder ? 'joined' : 'was asked';
    const source = sources.find((source) => isSame(source, fact));
    return [
      cause &&
        div(
          'edge',
          link === undefined ? `${by} ${verb} because of ${quote(cause)}` : `Found through ${link}`,
        ),
      drawNode(
        critics.length > 0 ? 'warning' : 'plain',
        [
          drawAgent(story, by, holder),
          small(place ?? (holder && 'from its notes')),
          source && span({ class: 'cite', title: `Source ${source.number} of the answer` }, source.number),
          critics.length > 0 &&
            badge('warning', `Disputed by ${shortly([...new Set(critics)].join(', '), 30)}`),
        ],
        h(Excerpt, { text }),
        disputed && div('dispute', badge('warning', 'Disputes'), ` ${quote(disputed)}`),
      ),
    ];
  }

  function listBelow(from: number | undefined, depth: number): readonly ComponentChildren[] {
    const found = facts.flatMap((fact, at) =>
      fact.clue === from
        ? li({ key: at }, drawFact(fact, at), drawBranch(listBelow(at, depth + 1), depth))
        : [],
    );
    const asked = (pooling?.asking ?? [])
      .filter(({ clue }) => clue === from)
      .map(({ name }) => li('', drawNode('pending busy', [strong(name), small('is asked for its notes…')])));
    return [...found, ...asked];
  }

  const objections = listRaised(moment.entries, view).map(({ author, text }) => ({
    by: nameIn(story, author),
    text,
  }));
  const drawn = [...facts, ...answer.parts, ...objections];
  const isDrawn = (source: Evidence) => drawn.some((evidence) => isSame(evidence, source));
  // Until the answer names its sources, the passages of the search stand in for them.
  const passages = view.team?.outcome === undefined ? (view.team?.passages ?? []) : sources;
  const others = [
    ...listKnown(moment),
    ...passages.filter((source) => !isDrawn(source)).map((source) => drawFact(source)),
  ];
  const gaps = unfollowed.map(({ text, reason }) =>
    drawNode('pending warning', badge('warning', 'Not followed'), div('', text), small(reason)),
  );
  const toItems = (nodes: readonly ComponentChildren[]) => nodes.map((node) => li('', node));
  return drawBranch([...toItems(others), ...listBelow(undefined, 1), ...toItems(gaps)], 0);
}

const drawBranch = (items: readonly ComponentChildren[], depth: number) =>
  items.length > 0 && ul(depth < indentsMax ? 'branch' : 'branch flat', items);

const quote = ({ by, text }: Evidence) => `“${shortly(text.replace(/^.{1,80}:\n/, ''), 70)}” (${by})`;

/** The claims that the requester passed on from the commons. */
function listKnown({ view: { context } }: JobMoment) {
  return (Array.isArray(context.known) ? context.known : [])
    .filter((claim) => [claim?.id, claim?.text, claim?.status].every((part) => typeof part === 'string'))
    .map(({ id, text, status }) =>
      drawNode(
        'plain',
        [strong('Knowledge graph'), statusBadge(status)],
        pageLink(claimPlace('commons', id), shortly(text, 280)),
      ),
    );
}
