/** What the mesh has learned about its agents, as text: for `ampmesh agents` and `ampmesh why`. */
import type { TrackRecord } from '../../discovery/learning/index.ts';
import { printableLine } from '../../protocol/formatting/printable.ts';
import type { EarlierJob } from '../ask/earlier-job.ts';
import { table } from '../terminal/screen.ts';

const bars = '▁▂▃▄▅▆▇█';
const subjectsShown = 3;
/** A subject with less evidence would mostly show luck. */
const subjectEvidenceMin = 4.5;

const percent = (share: number) => `${Math.round(share * 100)} %`;

/** One row for each agent or shared model with evidence, the best first. */
export function describeTrackRecords(records: readonly (TrackRecord & { readonly name: string })[]) {
  const rows = records
    .toSorted((a, b) => b.quality - a.quality)
    .map(({ name, quality, evidence, sources, subjects, curve }) => [
      printableLine(name),
      percent(quality),
      `${Math.round(evidence)} (${Object.entries(sources)
        .map(([source, count]) => `${count} ${source}`)
        .join(', ')})`,
      curve.map((share) => bars[Math.min(bars.length - 1, Math.floor(share * bars.length))]).join(''),
      subjects
        .filter((subject) => subject.evidence >= subjectEvidenceMin && subject.quality >= quality)
        .slice(0, subjectsShown)
        .map((subject) => `${printableLine(subject.subject, 24)} ${percent(subject.quality)}`)
        .join(', '),
    ]);
  return table(['agent', 'right', 'evidence', 'learning curve', 'best at'], rows);
}

/** Why the job's agents were chosen: the inputs of the selection policy, and each one's part. */
export function describeChoice(team: NonNullable<EarlierJob['team']>) {
  const { leads, bids, vote, facts = [], coalition = [], failedLeads = [] } = team;
  // In a vote on a contradiction, the agents that stated its sides need not be the voters.
  const voted = vote?.options.flatMap(({ statedBy, voters }) => voters ?? statedBy) ?? [];
  const describePart = (name: string) =>
    [
      failedLeads.some((lead) => lead.name === name) ? 'failed to lead' : leads.includes(name) && 'led',
      facts.some(({ by }) => by === name) && 'gave facts',
      voted.includes(name) ? 'voted' : coalition.some(({ doneBy }) => doneBy === name) && 'did a subtask',
    ]
      .filter(Boolean)
      .join(', ') || 'reserve';
  const rows = bids.map(({ name, fit, knowledge, reputation, evidence = 0, price, load, score, weight }) => [
    printableLine(name),
    describePart(name),
    evidence < 0.5 ? 'unknown' : percent(reputation),
    ...[Math.round(evidence), Math.max(fit, knowledge).toFixed(2), price, load, score.toFixed(2)].map(String),
    String(weight ?? ''),
  ]);
  const isWeighted = bids.some(({ weight }) => weight !== undefined);
  const columns = [
    'agent',
    'part',
    'expected right',
    'evidence',
    'match',
    'price',
    'load',
    'score',
    'weight',
  ];
  const count = columns.length - Number(!isWeighted);
  return [
    table(
      columns.slice(0, count),
      rows.map((row) => row.slice(0, count)),
    ),
    ...failedLeads.map(
      ({ name, reason, successor = 'Nobody' }) =>
        `${printableLine(successor)} took over from ${printableLine(name)}: ${printableLine(reason, 300)}`,
    ),
    ...(rows.some(([, part]) => part === 'reserve')
      ? ['A reserve was not needed, or stated no answer.']
      : []),
    '"Expected right" is the record on similar requests. The match compares the description with the request. The price is per million tokens, the mean of input and output.',
    isWeighted
      ? 'In a vote, the weights decide: the answer with the largest sum wins. They come from all known answers, and agents that err together share theirs. Voters are asked from the top, until the rest would hardly change the answer.'
      : 'The highest score leads. It grows with the record and the match, falls with price and load, and varies a little so that little-known agents are tried. "ampmesh agents" shows all records.',
  ];
}
