/** A picture of how an answer was made: the machines, what each agent and folder contributed, conflicts and the vote. */
import type { ChatAnswer, ChatTurn, Participant } from '../../../server/web-api/browser/chat-types.ts';
import { counted, durationText, shortly } from '../parts/format.ts';
import { icon } from '../parts/icons.ts';
import { badge, div, h3, li, pageLink, para, small, span, strong, tag } from '../parts/tags.ts';

/** More machines than this wrap into rows, which get one common line. */
const columnsMax = 4;
const roles = { lead: 'AI writer', member: 'Helper', folder: 'Folder' };

export function drawHow(
  { steps, job, durationMs = 0 }: ChatTurn,
  { participants, sources, conflicts, vote, outcome }: ChatAnswer,
) {
  const lead = participants.filter(({ role }) => role === 'lead');
  const machines = [
    ...Map.groupBy(
      participants.filter(({ role }) => role !== 'lead'),
      ({ machine }) => machine,
    ).values(),
  ];
  const names = [...new Set(participants.map(({ machine }) => machine))];
  // The node names another machine only to a viewer who may `watch`.
  const result = {
    answered: 'Your answer',
    partial: 'A partial answer',
    failed: 'Failed',
    'not-found': 'No answer in the documents',
  }[outcome];
  return div(
    'how',
    para('quiet', `${counted(names.length, 'machine')} worked for ${durationText(durationMs)}.`),
    machines.length > 0 && [
      div(
        { class: 'tier', style: { '--columns': Math.min(columnsMax, machines.length) } },
        machines.map(drawMachine),
      ),
      drawLines(
        machines.length > columnsMax
          ? [true]
          : machines.map((all) =>
              all.some((participant) => participant.role !== 'folder' || participant.sources.length > 0),
            ),
      ),
    ],
    lead.length > 0 && [div('tier lone', drawMachine(lead)), drawLines([true])],
    div(
      'result',
      icon('check'),
      strong(result),
      sources.length > 0 && small(`with ${counted(sources.length, 'source')}`),
    ),
    conflicts.map(({ sides }) => [
      h3('', 'The sources disagreed'),
      div(
        'sides',
        sides.map(({ value, by }) =>
          div('', strong(shortly(value, 200)), div('', small(`according to ${by.join(', ')}`))),
        ),
      ),
    ]),
    vote && [h3('', 'The vote'), drawVote(vote)],
    steps.length > 0 && [
      h3('', 'Steps'),
      div(
        'steps',
        tag('ol')(
          '',
          steps.map((step) => li('', step)),
        ),
      ),
    ],
    job && para('', pageLink(`jobs/${job}`, 'Open the technical details')),
  );
}

function drawMachine(all: readonly Participant[]) {
  const { machine, isHere } = all[0]!;
  const name = machine.startsWith('…') ? `Machine with ${all[0]!.name}` : machine;
  return div(
    'machine',
    div('machine-name', icon('machine'), span('cut', name), isHere && small('this machine')),
    all.map(({ name: own, role, contributed, sources }) =>
      div(
        'participant',
        div(
          'row',
          icon(role === 'folder' ? 'folder' : 'spark'),
          strong(own),
          small(roles[role]),
          sources.slice(0, 12).map((number) => span('cite', number)),
        ),
        contributed.slice(0, 6).map((line) => div('', small(line))),
        contributed.length > 6 && small(`and ${contributed.length - 6} more`),
      ),
    ),
  );
}

/** A line from each column to the centre below. It is dashed if nothing from that column was used. */
function drawLines(used: readonly boolean[]) {
  const lines = used.map((isUsed, at) => {
    const x = (100 * (at + 0.5)) / used.length;
    return tag('path')({ class: isUsed ? '' : 'unused', d: `M${x} 0C${x} 7 50 3 50 10` });
  });
  return div(
    'lines',
    tag('svg')({ viewBox: '0 0 100 10', preserveAspectRatio: 'none', 'aria-hidden': true }, lines),
  );
}

export function drawVote({ options, outcome }: Pick<NonNullable<ChatAnswer['vote']>, 'options' | 'outcome'>) {
  const total = options.reduce((sum, { voters }) => sum + voters.length, 0);
  return options.map(({ option, voters }) =>
    div(
      'ballot',
      div('row', strong(shortly(option, 200)), option === outcome && badge('good', 'Chosen')),
      tag('meter')({
        max: Math.max(1, total),
        value: voters.length,
        'aria-label': `Votes for ${shortly(option, 60)}`,
      }),
      small(`${counted(voters.length, 'vote')}${voters.length > 0 ? `: ${voters.join(', ')}` : ''}`),
    ),
  );
}
