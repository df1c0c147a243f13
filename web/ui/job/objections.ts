/** The objections of a job, also those that a revision has settled. */
import { h } from 'preact';
import { readableText } from '../../../apps/jobs/answer/index.ts';
import type { JobView } from '../../../protocol/job/job-view.ts';
import { teamAnswer } from '../../../protocol/job/team.ts';
import type { Envelope } from '../../../protocol/messages.ts';
import { badge, li, small, span, ul } from '../parts/tags.ts';
import { drawAgent, drawNode, Excerpt } from './graph-node.ts';
import type { JobMoment } from './job-snapshot.ts';
import { nameIn } from './steps.ts';

export function listRaised(entries: readonly Envelope[], { concerns, contributions }: JobView) {
  const changes = entries.flatMap((entry) => {
    if (entry.type !== 'review' || entry.verdict !== 'change') return [];
    const isOpen = contributions.some(
      (contribution) => !contribution.supersededBy && contribution.changes.some(({ id }) => id === entry.id),
    );
    return {
      author: entry.from,
      at: entry.at,
      about: [String(entry.of)],
      content: entry.content ?? '',
      isOpen,
    };
  });

  return [...concerns, ...changes]
    .sort((a, b) => a.at - b.at)
    .map(({ author, about, content, isOpen }) => {
      const target = contributions.find(({ id }) => about.includes(id));
      const settled = target?.supersededBy === undefined ? 'Settled' : 'Revised';
      return {
        author,
        against: target?.author,
        isOfAnswer: target?.meets.includes(teamAnswer.id) === true,
        text: readableText(content),
        state: isOpen ? 'Open' : settled,
      };
    });
}

export function drawObjections({ story, entries, view, files, teamWork }: JobMoment) {
  const nodes = listRaised(entries, view).map(({ author, against, isOfAnswer, text, state }) => {
    const name = nameIn(story, author);
    const source = teamWork?.sources.find((source) => source.by === name && source.text === text);
    // The lead's draft repeats what others wrote, so the lead is not to blame.
    const target = isOfAnswer
      ? 'the draft of the answer'
      : against && `the text of ${nameIn(story, against)}`;
    const head = [
      drawAgent(story, name, author),
      small(target ? `objects to ${target}` : 'objects'),
      source && span({ class: 'cite', title: `Source ${source.number} of the answer` }, source.number),
      badge(state === 'Open' ? 'warning' : 'good', state),
    ];
    return li('', drawNode('warning', head, h(Excerpt, { text, files })));
  });
  return nodes.length > 0 && ul('nodes', nodes);
}
