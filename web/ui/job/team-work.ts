/** How a team with a lead reached its answer: sources, team, bids, claims, vote and traces. */
import type { TeamReport } from '../../../apps/jobs/answer/index.ts';
import { planWords } from '../../../protocol/job/team.ts';
import { saveAs } from '../parts/agent-files.ts';
import { counted, shortly } from '../parts/format.ts';
import { badge, button, card, div, folded, h3, li, para, rowsTable, small, ul } from '../parts/tags.ts';

export function drawTeamWork(team: TeamReport | undefined) {
  return (
    team && [
      drawSources(team),
      drawCoalition(team),
      drawBids(team),
      drawClaims(team),
      drawVote(team),
      drawTraces(team),
    ]
  );
}

function drawSources({ sources }: TeamReport) {
  const rows = sources.map(({ number, by, place, text }) =>
    folded(`[${number}] ${by}${place === undefined ? '' : `: ${place}`}`, para('said', text)),
  );
  return rows.length > 0 && card('Sources', rows);
}

function drawCoalition({ leads, plan, coalition }: TeamReport) {
  const rows = coalition.map(({ task, awardedTo, doneBy }) => [
    shortly(task, 200),
    awardedTo.join(', then '),
    doneBy ?? badge('plain', 'Not done'),
  ]);
  return card(
    'Team',
    para(
      '',
      leads.length === 0 ? 'Nobody leads yet.' : `Led by ${leads.join(', then ')}.`,
      plan && ` Plan: ${planWords[plan.action]}`,
      plan && small(plan.by === 'model' ? ' (chosen by its LLM)' : ' (chosen by rules)'),
    ),
    plan !== undefined &&
      plan.constraints.length > 0 && [
        h3('', 'Constraints'),
        ul(
          '',
          plan.constraints.map((one) => li('', one)),
        ),
      ],
    rows.length > 0 && rowsTable(['Subtask', 'Awarded to', 'Done by'], rows),
  );
}

function drawBids({ bids }: TeamReport) {
  const rows = bids.map(({ name, fit, knowledge, price, load, reputation, score }) => [
    name,
    ...[
      Math.max(fit, knowledge).toFixed(2),
      String(price),
      String(load),
      reputation.toFixed(2),
      score.toFixed(2),
    ],
  ]);
  return card(
    'Bids',
    div('figures', rowsTable(['Agent', 'Fit', 'Price', 'Load', 'Reputation', 'Score'], rows)),
  );
}

function drawClaims({ claims, conflicts }: TeamReport) {
  return (
    claims.length > 0 &&
    card(
      'Claims',
      ul(
        'list',
        claims.map(({ by, text }) => li('', shortly(text, 300), ' ', small(by))),
      ),
      conflicts.map(({ sides }) =>
        para(
          '',
          badge('warning', 'Conflict'),
          ' ',
          sides.map(({ value, by }) => `${value} (${by.join(', ')})`).join(' against '),
        ),
      ),
    )
  );
}

function drawVote({ vote }: TeamReport) {
  if (vote === undefined) return undefined;
  const rows = vote.options.map(({ option, statedBy, voters }) => [
    [option, ' ', option === vote.outcome && badge('good', 'Chosen')],
    statedBy.join(', '),
    voters.join(', ') || 'nobody',
  ]);
  return card(
    'Vote',
    rowsTable(['Option', 'Stated by', 'Voted by'], rows),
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
  );
}

function drawTraces({ traces: { bids, items, doneTwice } }: TeamReport) {
  const rows = [
    ...bids.map(
      ({ name, strength }) =>
        `Accepted answers to similar requests raised the bid of ${name} (strength ${strength}).`,
    ),
    ...items.map(
      ({ name, count }) => `${name} chose ${counted(count, 'item')} by following traces (stigmergy).`,
    ),
    ...(doneTwice > 0 ? [`${counted(doneTwice, 'item')} done twice.`] : []),
  ];
  return card(
    'Traces',
    rows.length === 0
      ? para('quiet', 'No trace guided this job.')
      : ul(
          '',
          rows.map((row) => li('', row)),
        ),
  );
}
