/** Describes votes. Several nodes log the same question, ballot and outcome, and each is described once. */
import { countOf } from '../formatting/count-of.ts';
import { type LoggedEvent, listMissing, nameIn, type Sentence } from './entry.ts';
import { createRecentMap } from './recent-map.ts';
import { listedMax } from './work-step.ts';

interface Vote {
  isOpened?: boolean;
  outcome?: unknown;
  /** By voter, in the order of arrival. */
  readonly choices: Map<unknown, string>;
}

export function createVoteDescriber(): (event: LoggedEvent) => readonly Sentence[] {
  const votes = createRecentMap<Vote>();

  return (event) => {
    const vote = votes.get(event.decision) ?? { choices: new Map() };
    votes.set(event.decision, vote);

    if (event.kind === 'decision-opened') return describeOpening(event, vote);
    if (event.kind === 'decided') return [...describeMissing(event), ...describeOutcome(event, vote)];
    return describeBallot(event, vote);
  };
}

/** The stored events of releases up to 0.8.0 do not name the requester. */
const askerOf = (event: LoggedEvent) => (event.asker === undefined ? 'an agent' : nameIn(event, event.asker));

function describeOpening(event: LoggedEvent, vote: Vote): readonly Sentence[] {
  if (vote.isOpened) return [];
  vote.isOpened = true;

  const detail = `${event.rule}, ${countOf(Number(event.voters), 'voter')}`;
  return [{ kind: 'question', who: askerOf(event), what: `calls a vote: ${event.question}`, detail }];
}

function describeBallot(event: LoggedEvent, { choices }: Vote): readonly Sentence[] {
  if (choices.has(event.agent)) return [];
  const choice = event.isRedacted === true ? '(private)' : (event.choice as readonly string[]).join(', ');
  choices.set(event.agent, choice);
  if (choices.size > listedMax) return [];

  const who = String(event.name ?? nameIn(event, event.agent));
  return [{ kind: 'ballot', who, what: choice === '' ? 'abstains' : `votes ${choice}` }];
}

function describeMissing(event: LoggedEvent): readonly Sentence[] {
  const missing = listMissing(event);
  if (missing === '') return [];
  return [{ kind: 'ballot', who: askerOf(event), what: `has no ballot from ${missing}`, isFault: true }];
}

function describeOutcome(event: LoggedEvent, vote: Vote): readonly Sentence[] {
  const isFault = event.outcome === 'undecided';
  // A node that was cut off gives up, although the others have decided.
  if (vote.outcome === event.outcome || (isFault && vote.outcome !== undefined)) return [];
  vote.outcome = event.outcome;

  const who = askerOf(event);
  const detail = event.reason as string | undefined;
  const outcome: Sentence = {
    kind: 'outcome',
    who,
    what: `gets the outcome: ${event.outcome}`,
    detail,
    isFault,
  };
  const folded = [...vote.choices.values()].slice(listedMax);
  if (folded.length === 0) return [outcome];

  const counts = [...Map.groupBy(folded.sort(), (choice) => choice || 'abstentions')].map(
    ([choice, { length }]) => `${choice}: ${length}`,
  );
  const what = `gets ${countOf(folded.length, 'more ballot')}`;
  return [{ kind: 'ballot', who, what, detail: counts.join('; ') }, outcome];
}
