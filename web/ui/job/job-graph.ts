/**
 * A job as a graph that grows downwards: the question, the facts with the clues between them, the team's work, the vote
 * and the answer. It is made of nested lists, so it wraps on a phone and a screen reader can follow it.
 */

import { type ComponentChildren, h } from 'preact';
import type { TeamReport } from '../../../apps/jobs/answer/index.ts';
import { teamAnswer } from '../../../protocol/job/team.ts';
import { drawVote } from '../chat/how-picture.ts';
import { saveAs } from '../parts/agent-files.ts';
import { counted, shortly } from '../parts/format.ts';
import { badge, button, card, div, h3, li, para, small, strong, tag, ul } from '../parts/tags.ts';
import { drawFacts } from './fact-tree.ts';
import { drawAgent, drawNode, Excerpt } from './graph-node.ts';
import type { JobMoment } from './job-snapshot.ts';
import { drawObjections } from './objections.ts';
import { drawChecked, drawRecordTimeline } from './record-timeline.ts';
import { nameIn } from './steps.ts';

export function drawGraph(moment: JobMoment, answer: ComponentChildren) {
  const { story, view, teamWork } = moment;
  const question = drawNode(
    'busy',
    [strong(nameIn(story, story.head.asker)), small('asks')],
    para('said', shortly(view.goal || story.head.query, 400)),
  );
  const stages: [title: string, body: ComponentChildren][] = [
    ['Question and facts', [question, drawFacts(moment)]],
    ['Records by time', drawRecordTimeline(moment)],
    ['What was checked', drawChecked(moment)],
    ['Work', drawWork(moment)],
    ['Objections', drawObjections(moment)],
    ['Conflict', teamWork && drawConflict(teamWork)],
    ['Vote', teamWork?.vote && drawBallots(teamWork.vote)],
    ['Answer', answer && [drawLeads(moment), answer]],
  ];
  return card(
    'From the question to the answer',
    tag('ol')(
      'stages',
      stages.map(([title, body]) => body && li({ key: title }, h3('', title), body)),
    ),
  );
}

/** The subtasks of a lead's plan, and the parts of all other members. */
function drawWork(moment: JobMoment) {
  const { story, view, answer, teamWork, end } = moment;
  const { coalition = [], plan, sources = [], traces } = teamWork ?? {};
  const { awards = [] } = view.team ?? {};
  const parts = answer.parts
    .filter(({ contribution }) => !contribution.meets.includes(teamAnswer.id))
    .toSorted((a, b) => a.contribution.at - b.contribution.at);
  const wanted = [
    ...coalition.map(({ id, task, awardedTo }) => ({ id, text: task, names: awardedTo })),
    ...view.requirements
      .filter(({ id }) => id !== teamAnswer.id)
      .map(({ id, text }) => ({
        id,
        text,
        names: (view.providers.get(id) ?? awards.filter(({ task }) => task === id).map(({ to }) => to)).map(
          (did) => nameIn(story, did),
        ),
      })),
  ];
  const done = parts.map(({ contribution: { author, meets, references, type }, by, text }) => {
    const task = wanted.find(({ id }) => meets.includes(id));
    const inputs = view.contributions.filter(
      (contribution) => references.includes(contribution.id) && contribution.author !== author,
    );
    const names = [...new Set(inputs.map((input) => nameIn(story, input.author)))];
    const source = sources.find((source) => source.by === by && source.text === text);
    return drawNode(
      'plain',
      [
        drawAgent(story, by, author),
        source && tag('span')('cite', source.number),
        names.length > 0 && badge('busy', `builds on ${shortly(names.join(', '), 40)}`),
        type === 'revise' && badge('plain', 'Revised'),
      ],
      task && plan?.action !== 'vote' && div('quiet', `Task: ${shortly(task.text, 200)}`),
      h(Excerpt, { text, files: moment.files }),
    );
  });
  const open = wanted
    .filter(({ id }) => !parts.some(({ contribution }) => contribution.meets.includes(id)))
    // An adaptive vote asks only as many voters as it needs.
    .filter(({ names }) => names.length > 0 || plan?.action !== 'vote')
    .map(({ id, text, names }) => {
      const failure = view.gaveUps.findLast(({ about }) => about.includes(id));
      return drawNode(
        `pending ${failure ? 'fault' : 'plain'}`,
        [
          strong(names.join(', ') || 'Nobody'),
          failure ? badge('fault', 'Gave up') : badge('plain', end ? 'Not done' : 'Open'),
        ],
        div('quiet', `Task: ${shortly(text, 200)}`),
        failure && div('', failure.reason),
      );
    });
  const items = (traces?.items ?? []).map(({ name, count }) =>
    drawNode('plain', [strong(name), small(`did ${counted(count, 'item')}`)]),
  );
  const all = [...done, ...open, ...items];
  return (
    all.length > 0 &&
    ul(
      'nodes',
      all.map((node) => li('', node)),
    )
  );
}

function drawConflict({ conflicts: [conflict] }: TeamReport) {
  return (
    conflict &&
    ul(
      'nodes',
      conflict.sides.map(({ value, by }) =>
        li('', drawNode('warning', [strong(shortly(value, 200)), small(`according to ${by.join(', ')}`)])),
      ),
    )
  );
}

function drawBallots(vote: NonNullable<TeamReport['vote']>) {
  return [
    drawVote(vote),
    para(
      'row',
      button('Save the certificate', () =>
        saveAs('certificate.json', JSON.stringify(vote.certificate, null, 2)),
      ),
      small(
        vote.rule === 'byzantine'
          ? 'Counted by BFT consensus.'
          : 'Signed ballots, counted by the lead’s node.',
      ),
    ),
  ];
}

function drawLeads({ story, view, teamWork }: JobMoment) {
  const { leads = [], failedLeads = [] } = teamWork ?? {};
  const lead = leads.at(-1);
  const last = failedLeads.at(-1);
  const hasNoLastingLead = last === undefined || last.successor !== undefined;
  return [
    failedLeads.map(({ name, reason, successor }) =>
      drawNode(
        'pending fault',
        [strong(name), badge('fault', 'Failed as lead')],
        div('', `${successor ?? 'Nobody'} took over: ${reason}`),
      ),
    ),
    lead !== undefined &&
      hasNoLastingLead &&
      div('row', small('Led by'), drawAgent(story, lead, view.team!.leads.at(-1))),
  ];
}
