/** How a team with a lead reached its answer, with names instead of DIDs: for `--json`, the web UI and the answer. */

import type { JobView } from '../../../protocol/job/job-view.ts';
import { readAnswerNotes, readFirstSearch } from '../../../protocol/job/notes.ts';
import { listCurrent } from '../../../protocol/job/roles.ts';
import { matchSteps } from '../../../protocol/job/steps.ts';
import { type TeamView, teamAnswer } from '../../../protocol/job/team.ts';
import { oneLine } from '../../../protocol/models/fence.ts';
import { mergeLimits, notFound, unescapeHostRanges } from '../../documents/client/index.ts';
import { describeEvidence, evidenceHeadings, summariseChecked } from './describe-evidence.ts';
import { readableText } from './readable.ts';

export type TeamReport = NonNullable<ReturnType<typeof reportTeam>>;

/** Returns `undefined` for a job without a lead or evidence from sources. Field names are stable. */
export function reportTeam(view: JobView) {
  const { team } = view;
  if (team === undefined) return undefined;
  const nameOf = namesOf(team);
  const results = listCurrent(view);
  const round = (value: number) => Math.round(value * 1_000) / 1_000;
  const done = team.items.filter(({ isFailed }) => isFailed !== true);
  const doneCount = new Set(done.map(({ batch, index }) => `${batch} ${index}`)).size;
  const { plan, poll, outcome } = team;
  const sides = poll?.isConflict ? poll.options : outcome?.conflict;
  return {
    /** The names of the job's leads, in the order in which they led. */
    leads: team.leads.map(nameOf),
    failedLeads: listFailedLeads(view, team),
    bids: team.bids.map(
      ({ name, can, fit, knowledge, price, load, reputation, evidence = 0, trace, score }, at) => ({
        name,
        can,
        fit: round(fit),
        knowledge,
        price,
        load,
        reputation: round(reputation),
        evidence: round(evidence),
        trace: round(trace ?? 0),
        score: round(score),
        weight: team.voting?.caution === undefined ? undefined : team.voting.weights[at],
      }),
    ),
    plan: plan && { action: plan.action, by: plan.by, constraints: plan.constraints, missing: plan.missing },
    coalition: [...(plan?.tasks ?? []), ...(team.replan ?? [])].map(({ id, text, after }) => ({
      id,
      task: text,
      after,
      awardedTo: team.awards.filter(({ task }) => task === id).map(({ to }) => nameOf(to)),
      doneBy: results.find(({ meets }) => meets.includes(id))?.authorName,
    })),
    /** The steps that the lead has planned with skills, and the calls that the team has made. */
    steps: matchSteps(plan?.steps ?? [], team.calls ?? []).map(({ text, tool, call, hasRun }) => ({
      text,
      tool: call?.tool ?? tool,
      hasRun,
    })),
    calls: (team.calls ?? []).map(({ tool, machines, error }) => ({ tool, machines, error })),
    claims: results
      .filter(({ meets }) => meets[0]?.startsWith('task-'))
      .map(({ author, meets, content }) => ({
        id: `${author}/${meets[0]}`,
        by: nameOf(author),
        text: readableText(content),
      })),
    /**
     * The facts that the agents knew. `clue` is the position of the fact that led to this one, `disputes` is the
     * position of a fact that this one contradicts.
     */
    facts: (team.facts ?? []).map(({ by, place, text, clue, disputes, link, at }) => ({
      by,
      place,
      text,
      clue,
      disputes,
      link,
      at,
    })),
    checked: team.checked,
    /** The clues that were not followed, unless the team made up for them. */
    unfollowed: (team.unfollowed ?? [])
      .filter(({ text }) => outcome?.missing.some((gap) => gap.text === text) ?? true)
      .map(({ text, reason }) => ({ text, reason })),
    conflicts: sides
      ? [
          {
            sides: sides.map(({ label, evidence }) => ({
              value: label,
              by: evidence.map(({ by }) => by),
              claims: evidence.flatMap(({ claim }) => claim ?? []),
            })),
          },
        ]
      : [],
    vote: reportVote(team),
    traces: {
      /** Items that each member chose by traces and finished. */
      items: [...Map.groupBy(done, ({ by }) => by)].map(([by, own]) => ({
        name: nameOf(by),
        count: own.length,
      })),
      doneTwice: done.length - doneCount,
    },
    /** How much of the cited files was read, and what the check of the answer found. */
    coverage: outcome?.coverage,
    writtenBy: outcome?.writtenBy,
    warnings: outcome?.notes ?? [],
    sources: (team.outcome?.sources ?? []).map((source, at) => ({ number: at + 1, ...source })),
  };
}

/** The members that should have written the answer and did not, each with the member that took over. */
function listFailedLeads({ gaveUps, providers }: JobView, team: TeamView) {
  const nameOf = namesOf(team);
  const ranked = providers.get(teamAnswer.id) ?? [];
  // The best bidder may be lost before it has announced that it leads.
  const silent = ranked.slice(0, Math.max(0, ranked.indexOf(team.leads[0]!)));
  const turns = [...silent, ...team.leads].filter((did, at, all) => did !== all[at + 1]);
  return turns.flatMap((did, at) => {
    const failure = gaveUps.find(({ agent, about }) => agent === did && about.includes(teamAnswer.id));
    const next = turns[at + 1];
    if ((failure ?? next) === undefined) return [];
    const reason = failure?.reason || 'it stopped responding';
    return { name: nameOf(did), reason, successor: next && nameOf(next) };
  });
}

function reportVote(team: TeamView) {
  const { poll, verdict } = team;
  if (poll === undefined || verdict === undefined) return undefined;
  const nameOf = namesOf(team);
  return {
    rule: poll.rule,
    outcome: verdict.outcome,
    /** The estimated probability that the outcome is right; `null` if there is too little evidence. */
    confidence: verdict.confidence ?? null,
    /** Each voter's weight, by name. Absent if all are equal. */
    weights:
      poll.weights &&
      Object.fromEntries(Object.entries(poll.weights).map(([did, weight]) => [nameOf(did), weight])),
    options: poll.options.map(({ label, evidence }) => ({
      option: label,
      statedBy: evidence.map(({ by }) => by),
      voters: [
        ...new Set(verdict.ballots.filter(({ choice }) => choice === label).map(({ voter }) => voter)),
      ].map(nameOf),
    })),
    certificate: verdict.certificate,
  };
}

/** The paragraphs below a lead's answer: its sources, and the vote with its dissent. */
export function describeGrounds(team: TeamView | undefined, certificateLink?: string): readonly string[] {
  if (team === undefined) return [];
  const plain = (text: string) => oneLine(text, 300).replaceAll(/[\\[\]<*]/g, '\\$&');
  const sources = (team.outcome?.sources ?? []).map(({ by, place }, at) => {
    const whole = place === undefined ? by : `${by}: ${place}`;
    // As code, a query needs no backslashes, and can be copied from a terminal. No other backtick may end that code.
    const [, head = whole, sql] = /^(.*?, query:) ([^`]+)$/.exec(oneLine(whole, 1_000)) ?? [];
    return `[${at + 1}] ${plain(head).replaceAll('`', '\\`')}${sql === undefined ? '' : ` \`${sql}\``}`;
  });
  const ran = listSkillRuns(team);
  const vote = reportVote(team);
  const counts = vote?.options.map(({ option, statedBy, voters }) => {
    const weight = voters.reduce((sum, name) => sum + (vote.weights?.[name] ?? 0), 0);
    const weighted = team.voting?.caution === undefined ? '' : `, weight ${weight}`;
    const count = `${voters.length} ${voters.length === 1 ? 'vote' : 'votes'}${weighted}`;
    return `“${plain(option)}” (${count}; stated by ${statedBy.map(plain).join(', ')})`;
  });
  const link = certificateLink === undefined ? '' : ` [Certificate](${certificateLink})`;
  const won = vote?.options.findIndex(({ option }) => option === vote.outcome) ?? -1;
  const isVotedFor = (at: number) => vote!.options[at]!.voters.length > 0;
  const listLosers = (hasVotes: boolean) =>
    counts?.filter((_, at) => at !== won && isVotedFor(at) === hasVotes).join('; ');
  const isAlone =
    team.voting?.caution !== undefined && vote?.options.flatMap(({ statedBy }) => statedBy).length === 1;
  const dissent = listLosers(true);
  const noDissent = isAlone ? 'No second opinion (`--vote 3` asks three agents)' : 'No dissent';
  const rejected = listLosers(false);
  return [
    ...(sources.length === 0 ? [] : [`Sources: ${sources.join('; ')}`]),
    ...(ran.length === 0 ? [] : [`Skills that ran: ${ran.map(plain).join('; ')}.`]),
    ...(team.outcome?.coverage === undefined ? [] : [plain(team.outcome.coverage)]),
    ...listNotes(team).map(plain),
    ...listChecked(team, listNotes(team)),
    ...(team.outcome?.writtenBy === undefined ? [] : [`Written by ${plain(team.outcome.writtenBy)}.`]),
    ...(counts === undefined
      ? []
      : [
          `Vote: ${counts[won] ?? 'undecided'}. ${dissent ? `Dissent: ${dissent}` : noDissent}.${rejected ? ` Rejected: ${rejected}.` : ''}${link}`,
          ...(team.poll?.isConflict ? [] : [describeConfidence(vote!.confidence)]),
        ]),
  ];
}

/** Of a deployed agent, any instance may have taken the call. */
function listSkillRuns({ calls = [] }: TeamView): readonly string[] {
  const done = calls.filter(({ error }) => error === undefined);
  return [...Map.groupBy(done, ({ tool }) => tool)].map(([tool, own]) => {
    const machines = [...new Set(own.flatMap((call) => call.machines))].join(' or ');
    return `${tool}${machines && ` on ${machines}`}${own.length > 1 ? ` (${own.length} times)` : ''}`;
  });
}

function describeConfidence(confidence: number | null): string {
  return confidence === null
    ? 'Confidence: too little evidence. Ratings and `ampmesh trial --learn` add some.'
    : `Confidence: ${Math.min(99, Math.round(confidence * 100))} %, if this question resembles those with known answers. Otherwise it is unknown.`;
}

/** The notes of the check and of the searches, each once, as far as they concern the answer. */
function listNotes(team: TeamView): readonly string[] {
  const { plan, outcome, facts } = team;
  const { sources = [] } = outcome ?? {};
  const { notes, isUnmatched } = readFirstSearch(team);
  // Without a plan, the lead's whole answer is that nothing was found.
  // A lead with tools may have found what the first search did not.
  const isSaid =
    plan === undefined ||
    team.calls !== undefined ||
    facts !== undefined ||
    sources.some(({ owner, sourceQuery }) => (owner ?? sourceQuery) !== undefined);
  // The check has named the notices of the files that the answer uses.
  const first = notes.filter((note) => typeof note === 'string' || note.kind !== 'file');
  return mergeLimits(
    [...readAnswerNotes(outcome), ...first, ...(isUnmatched && !isSaid ? [notFound] : [])],
    sources.map(({ by }) => by),
  );
}

/** When no LLM wrote an answer, what the sources gave is still of use, unless `body` has it. */
export function describeUnusedPassages(
  team: Pick<TeamView, 'passages' | 'facts' | 'checked'> = {},
  body = '',
): readonly string[] {
  const head = body.split('\n\n', 2);
  const isQuoted = Object.values(evidenceHeadings).some((heading) => head.includes(heading));
  // Beside a skill's result, a folder may have contributed the same passages.
  const others = isQuoted ? [] : describeEvidence(team).filter((section) => !body.includes(section));
  const quoted = others.every((section) => Object.values(evidenceHeadings).includes(section)) ? [] : others;
  const isPassages = quoted.length > 0 && !team.facts?.length;
  const opening = isPassages ? ['No LLM wrote an answer. These passages match the question:'] : [];
  return [...opening, ...quoted, ...listChecked(team, [])];
}

function listChecked({ checked }: Pick<TeamView, 'checked'>, shown: readonly string[]): readonly string[] {
  return summariseChecked(checked)
    .filter((line) => !shown.includes(line))
    .map((line) => oneLine(line, 2_000).replaceAll(/[\\[\]<*`]/g, '\\$&'))
    .map(unescapeHostRanges);
}

function namesOf({ bids }: TeamView): (did: string) => string {
  return (did) => bids.find(({ agent }) => agent === did)?.name ?? did.slice(-8);
}
