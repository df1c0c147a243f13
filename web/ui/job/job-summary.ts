/** The cards beside a job's graph: whom it waits for, what it cost, and what was approved. */
import { h } from 'preact';
import { sumSpent } from '../../../node/observability/job-record.ts';
import { describeAnswer } from '../../../protocol/decisions/approval-answer.ts';
import type { ShownAgents } from '../../../server/web-api/browser/api-types.ts';
import {
  costText,
  counted,
  durationText,
  hasSpent,
  momentText,
  shortly,
  usageText,
} from '../parts/format.ts';
import { useNode, useNow } from '../parts/node-data.ts';
import { badge, card, div, li, para, small, tonedCard, ul } from '../parts/tags.ts';
import { useFirst } from '../parts/widgets.ts';
import type { JobMoment } from './job-snapshot.ts';
import { answerLabels, nameIn } from './steps.ts';

const holdUpsMax = 3;

export function drawStand(
  { story, holdUps, view, end, offers, pooling }: JobMoment,
  atMs: number,
  isLive: boolean,
) {
  const parts = `${view.requirements.filter(({ state }) => state === 'met').length} of ${counted(view.requirements.length, 'part')} done`;
  if (pooling !== undefined) {
    return card(
      'Progress',
      div('big', 'Pooling facts'),
      small(`${counted(pooling.facts.length, 'fact')} so far`),
    );
  }
  if (view.goalId === undefined) {
    return card(
      'Progress',
      div('big', end === undefined ? 'Finding a team' : 'No team was formed'),
      small(end?.why ?? counted(offers.length, 'offer')),
      end !== undefined && h(AwayAgents, null),
    );
  }
  if (holdUps.length === 0) {
    return card(
      'Progress',
      div('big', parts),
      small(end?.why ?? (end ? describeEnd(end.how) : 'No agent is delaying this job.')),
    );
  }
  const rows = holdUps.slice(0, holdUpsMax).map(({ agent, why, doing, sinceMs, blocks }) => [
    div('big', nameIn(story, agent)),
    div('', `${shortly(why, 140)} for ${durationText(atMs - sinceMs)}.`),
    isLive &&
      story.who[agent]?.isAway &&
      div('failed', `This agent is disconnected from its node, ${story.who[agent].node}.`),
    // The text ends with a command for users without this page, so the command is replaced.
    doing &&
      div(
        '',
        `It says: ${doing.replace(/: ampmesh approvals .*/, () => `, in the inbox of ${story.who[agent]?.node}`)}.`,
      ),
    blocks.length > 0 &&
      div('', small(`Waiting for this agent: ${blocks.map((did) => nameIn(story, did)).join(', ')}`)),
  ]);
  return tonedCard(
    'warning',
    'Held up by',
    rows,
    small(holdUps.length > holdUpsMax && `and ${holdUps.length - holdUpsMax} more · `, parts),
  );
}

export function drawCost({ notes, end, story }: JobMoment) {
  const spent = sumSpent(notes.map((note) => note.spent));
  let title = 'Model cost';
  if (story.gaps.length > 0) title = 'Part of the model cost';
  else if (end === undefined) title = 'Model cost so far';

  if (!hasSpent(spent)) {
    return card(title, div('big', 'None reported'), small('No agent has reported an LLM call.'));
  }
  return card(
    title,
    div('big', spent.cost > 0 ? costText(spent.cost) : 'No price stated'),
    div('', usageText(spent)),
    small(
      'Based on the prices in the agent files, in their currency. Purchases made through tools are not included.',
    ),
  );
}

/** Lists offline agents that might have helped. */
function AwayAgents() {
  const agents = useNode<ShownAgents>('page/agents').value?.agents ?? [];
  const down = useNow().value?.nodes.filter(({ isUp }) => !isUp) ?? [];
  const isCutOff = ({ node }: (typeof agents)[number]) => Number(down.some(({ did }) => did === node));
  const sorted = agents.filter(({ isClient }) => !isClient).sort((a, b) => isCutOff(b) - isCutOff(a));
  const away = sorted.flatMap(({ name, skills, load, node }) => {
    const skill = skills[0]?.text;
    const lost = down.find(({ did }) => did === node);
    if (load !== undefined || (lost ?? skill) === undefined) return [];
    return para(
      'failed',
      `${name} is ${lost ? `on the unreachable node ${lost.name}` : 'away'}. `,
      small(skill),
    );
  });
  return [...useFirst(away, 3)];
}

/** Lists the job's approvals and denials, with person, time and reason. */
export function drawDecisions({ story }: JobMoment, atMs: number) {
  const rows = story.approvals.flatMap(({ question, answer }) => {
    if (answer === undefined || answer.at > atMs) return [];
    const { outcome, who, why } = describeAnswer(answer);
    const facts = [who.trim(), momentText(answer.at), why];
    const verdict = badge(answerLabels[outcome].tone, outcome);
    return li(
      '',
      div('row', verdict, facts.filter(Boolean).join(' · ')),
      div('quiet', shortly(question, 400)),
    );
  });
  return rows.length > 0 && card('Approvals', ul('list', rows));
}

function describeEnd(how: string): string {
  return how === 'moved'
    ? 'This team stopped here, and the job was handed to another team.'
    : 'The job has ended.';
}
