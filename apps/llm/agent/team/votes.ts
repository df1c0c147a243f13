/** Signed votes on independent answers and on contradictory claims. */

import { type Answer, decide, type Question } from '../../../../client/decisions/index.ts';
import { openMemory } from '../../../../client/graph/index.ts';
import { answerTopic, listBallots, makeId, onceGone } from '../../../../client/internal.ts';
import type { Did } from '../../../../protocol/brand.ts';
import {
  type Poll,
  type PollVerdict,
  readJobMessage,
  teamSizeMax,
} from '../../../../protocol/job/messages.ts';
import { oneLine } from '../../../../protocol/models/fence.ts';
import { isPrivateJob } from '../../../../protocol/privacy/index.ts';
import { singleBallotForm } from '../answers.ts';
import { type Member, postNote, report, teamOf, think, untilSpace } from './member.ts';
import { describeBackground, userWords } from './prompts.ts';

/** Every ballot needs two options, also when all members agree. */
const noneOfThese = 'none of these';
const questionPrefix = 'Which answer is right? (job ';
/** A vote ends as soon as all have voted. A voter has time for one slow call, or several that share a model server. */
const ballotMs = { withCalls: 600_000, signOnly: 20_000 } as const;
const awayMs = 15_000;
/** The lead and two others settle a conflict. */
const jurySize = 3;

function questionOf({ job }: Member): string {
  return `${questionPrefix}${job.space.id}) ${oneLine(job.space.view().goal, 500)}`;
}

/** The lead has read the evidence and chose the first side. Members that took no side are preferred as jurors. */
export function pollConflict(member: Member, sides: Poll['options']): Poll {
  const { bids, isByzantine } = teamOf(member);
  const parties = new Set(sides.flatMap(({ evidence }) => evidence.map(({ by }) => by)));
  const others = bids
    .filter(({ agent }) => agent !== member.self)
    .toSorted((a, b) => Number(parties.has(a.name)) - Number(parties.has(b.name)));
  const voters = [member.self, ...others.map(({ agent }) => agent)].slice(
    0,
    isByzantine ? teamSizeMax : jurySize,
  );
  return {
    ...headOf(member),
    isConflict: true,
    voters,
    options: sides,
    decided: { [member.self]: sides[0]!.label },
  };
}

export function headOf(member: Member): Pick<Poll, 'question' | 'rule'> {
  return {
    question: questionOf(member),
    rule: teamOf(member).isByzantine === true ? 'byzantine' : 'approval',
  };
}

/** Holds the vote and posts its certificate. A voter that goes away is not waited for: the others vote again. */
export async function holdVote(
  member: Member,
  wanted: Poll,
  signal: AbortSignal,
  confidenceOf?: (outcome: string) => number | undefined,
): Promise<PollVerdict> {
  const { agent, space, direct } = member.job;
  if (direct !== undefined) return holdDirectVote(member, wanted, signal, confidenceOf);
  const online = (await agent.listAgents(wanted.voters))
    .filter((attachedAgent) => attachedAgent.isOnline)
    .map((attachedAgent) => attachedAgent.did);
  const voters = wanted.voters.filter((did) => online.includes(did) && space.members().includes(did));
  const poll = { ...wanted, voters };
  await announcePoll(member, poll);
  const lost = new AbortController();
  // BFT consensus tolerates missing voters by itself.
  const watched = poll.rule === 'byzantine' ? [] : voters;
  const watches = watched.map((did) => onceGone(agent, { did, awayMs }, () => lost.abort(did)));
  try {
    const { outcome, certificate } = await decide(agent, space.id, {
      question: poll.question,
      topic: { kind: 'job', id: space.id },
      options: listOptions(poll),
      rule: poll.rule,
      voters,
      ...(poll.weights && {
        weights: Object.fromEntries(voters.map((did) => [did, poll.weights![did] ?? 1])),
      }),
      deadlineMs: durationOf(poll),
      signal: AbortSignal.any([signal, lost.signal]),
    });
    const confidence = voters.length === wanted.voters.length ? confidenceOf?.(outcome) : undefined;
    return await postVerdict(member, { question: poll.question, outcome, certificate }, confidence);
  } catch (error) {
    if (!lost.signal.aborted || signal.aborted) throw error;
    return holdVote(member, { ...poll, voters: voters.filter((did) => did !== lost.signal.reason) }, signal);
  } finally {
    for (const stop of watches) stop();
  }
}

/** The voters post their signed ballots as entries, and the lead's node counts them. */
async function holdDirectVote(
  member: Member,
  wanted: Poll,
  signal: AbortSignal,
  confidenceOf?: (outcome: string) => number | undefined,
): Promise<PollVerdict> {
  const { space } = member.job;
  const isPresent = (did: Did) => space.members().includes(did);
  const poll = { ...wanted, voters: wanted.voters.filter(isPresent) };
  const { question } = poll;
  const id = makeId();
  const closesAt = Date.now() + durationOf(poll);
  const voters = poll.voters.map((did) => ({ did, weight: poll.weights?.[did] ?? 1 }));
  const opened = { space: space.id, id, question, options: listOptions(poll), closesAt, voters };
  const decision = await askToSign(member, { step: 'open', ...opened });
  await announcePoll(member, { ...poll, decision });
  const ballotOf = (did: Did) =>
    space
      .entries()
      .map((entry) => (entry.from === did ? readJobMessage(entry).team?.ballot : undefined))
      .find((ballot) => ballot?.decision === id)?.signed;
  await untilSpace(
    member,
    signal,
    () => Date.now() >= closesAt || poll.voters.every((did) => ballotOf(did) || !isPresent(did)),
  );
  if (poll.voters.some((did) => !ballotOf(did) && !isPresent(did))) {
    return holdDirectVote(member, poll, signal);
  }
  const ballots = poll.voters.flatMap((did) => ballotOf(did) ?? []);
  const certificate = await askToSign(member, { step: 'count', decision, ballots });
  const { option: outcome = 'undecided' } = certificate.outcome as { readonly option?: string };
  await space.post({ type: 'decided', decision: id, outcome, certificate });
  const confidence = poll.voters.length === wanted.voters.length ? confidenceOf?.(outcome) : undefined;
  return postVerdict(member, { question, outcome, certificate }, confidence);
}

async function askToSign({ job }: Member, step: Record<string, unknown>): Promise<Record<string, unknown>> {
  return (await job.agent.query('ballot', undefined, step)).items[0] as Record<string, unknown>;
}

function listOptions({ options }: Poll): readonly string[] {
  const labels = options.map(({ label }) => label);
  return labels.length > 1 ? labels : [...new Set([...labels, noneOfThese, 'no answer'])].slice(0, 2);
}

function durationOf({ voters, decided }: Poll): number {
  return voters.every((did) => did in decided) ? ballotMs.signOnly : ballotMs.withCalls;
}

async function announcePoll(member: Member, poll: Poll): Promise<void> {
  await postNote(member, { poll });
  const labels = poll.options.map(({ label }) => label);
  await report(member, `calls a vote of ${poll.voters.length}: ${labels.join(' | ')}`);
}

async function postVerdict(
  member: Member,
  counted: Omit<PollVerdict, 'ballots'>,
  confidence: number | undefined,
): Promise<PollVerdict> {
  const verdict = {
    ...counted,
    ballots: listBallots(counted.certificate),
    ...(confidence && { confidence }),
  };
  await postNote(member, { verdict });
  return verdict;
}

function serveDirectVotes(member: Member): void {
  let answered: unknown;
  async function vote(poll: Poll, decision: Record<string, unknown>): Promise<void> {
    const answer = await castBallot(member, { rule: poll.rule, options: listOptions(poll) });
    const signed = await askToSign(member, { step: 'cast', decision, ...(answer as object) });
    await postNote(member, { ballot: { decision: String(decision.id), signed } });
  }
  member.job.onChange(() => {
    const { poll } = teamOf(member);
    if (poll?.decision === undefined || poll.decision.id === answered) return;
    answered = poll.decision.id;
    if (poll.voters.includes(member.self)) vote(poll, poll.decision).catch(member.job.onProblem);
  });
}

/** Votes in this job's polls until the returned function is called. */
export function serveVotes(member: Member): () => void {
  const { job } = member;
  if (job.direct !== undefined) {
    serveDirectVotes(member);
    return () => undefined;
  }
  return answerTopic(
    job.agent,
    { kind: 'job', id: job.space.id },
    (question) => castBallot(member, question),
    job.onProblem,
  );
}

async function castBallot(
  member: Member,
  { rule, options }: Pick<Question, 'rule' | 'options'>,
): Promise<Answer> {
  const { job, self, loop } = member;
  await untilSpace(member, job.signal, () => teamOf(member).poll?.voters.includes(self) === true);
  const poll = teamOf(member).poll!;
  // The options are in the order of their support.
  if (rule === 'tie') return poll.options.find(({ label }) => options.includes(label))?.label;
  const blocks = [
    ...(await describeBackground(member)),
    { label: 'the question', text: userWords(member) },
    ...poll.options.flatMap(({ label, evidence }) =>
      evidence.map(({ by, place, text }) => ({ label: `${place ?? by}, for the option: ${label}`, text })),
    ),
    { label: 'its options', text: options.join('\n') },
    'Weigh the evidence, and choose the one option that is right. Prefer current and specific sources.',
  ];
  const known = poll.decided[self];
  const own = poll.options.find(({ evidence }) => evidence.some(({ by }) => by === job.agent.name));
  const { choice, opinion } =
    known !== undefined
      ? { choice: known === '' ? [] : [known], opinion: '' }
      : await think(member, job.signal, (context) =>
          loop.fill(singleBallotForm(options), { step: `ballot ${options.join('|')}`, blocks }, context),
        ).catch((error: unknown) => {
          job.onProblem(error);
          return { choice: own === undefined ? [] : [own.label], opinion: '' };
        });
  if (poll.isConflict && choice.length > 0) await attest(member, poll, choice[0]!).catch(job.onProblem);
  return { choice: choice.slice(0, 1), ...(opinion !== '' && { opinion }) };
}

/** Supports the claims of the chosen side in the knowledge graph, disputes the others, and votes on their conflicts. */
async function attest({ job, self }: Member, poll: Poll, chosen: string): Promise<void> {
  if (isPrivateJob(job.space.view())) return;
  const graph = openMemory(job.agent, job.space.id);
  const claimsOf = (isChosen: boolean) =>
    poll.options
      .filter(({ label }) => (isChosen ? label === chosen : label !== chosen))
      .flatMap(({ evidence }) => evidence.flatMap(({ claim }) => claim ?? []));
  const kept = claimsOf(true);
  const rejected = claimsOf(false);
  const isOthers = (claim: string) => !claim.startsWith(self);
  const conflicts = (await graph.conflicts()) as unknown as readonly { id: string; sides: string[] }[];
  await Promise.all([
    ...kept.filter(isOthers).map((claim) => graph.attest(claim, 'support')),
    ...rejected.filter(isOthers).map((claim) => graph.attest(claim, 'dispute')),
    ...conflicts.flatMap(({ id, sides }) =>
      sides.filter((side) => kept.includes(side)).map((side) => graph.resolve(id, side)),
    ),
  ]);
}
