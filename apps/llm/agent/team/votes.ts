/** Signed votes on independent answers and on contradictory claims. */

import { type Answer, decide, type Question } from '../../../../client/decisions/index.ts';
import { openMemory } from '../../../../client/graph/index.ts';
import { answerTopic, listBallots, onceGone } from '../../../../client/internal.ts';
import { oneLine } from '../../../../protocol/fence.ts';
import { type Poll, type PollVerdict, teamSizeMax } from '../../../../protocol/job/messages.ts';
import { isPrivateJob } from '../../../../protocol/privacy/index.ts';
import { singleBallotForm } from '../answers.ts';
import { type Member, postNote, report, teamOf, think, untilSpace } from './member.ts';
import { describeBackground, userWords } from './prompts.ts';

/** Every ballot needs two options, also when all members agree. */
const noneOfThese = 'none of these';
/** Voters before 0.6.0 recognize a job's vote by this wording. */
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
  const { agent, space } = member.job;
  const online = (await agent.listAgents(wanted.voters)).filter((one) => one.isOnline).map((one) => one.did);
  const voters = wanted.voters.filter((did) => online.includes(did) && space.members().includes(did));
  const poll = { ...wanted, voters };
  await postNote(member, { poll });
  const labels = poll.options.map(({ label }) => label);
  await report(member, `calls a vote of ${voters.length}: ${labels.join(' | ')}`);
  const lost = new AbortController();
  // BFT consensus tolerates missing voters by itself.
  const watched = poll.rule === 'byzantine' ? [] : voters;
  const watches = watched.map((did) => onceGone(agent, { did, awayMs }, () => lost.abort(did)));
  try {
    const { outcome, certificate } = await decide(agent, space.id, {
      question: poll.question,
      topic: { kind: 'job', id: space.id },
      options: labels.length > 1 ? labels : [...new Set([...labels, noneOfThese, 'no answer'])].slice(0, 2),
      rule: poll.rule,
      voters,
      ...(poll.weights && {
        weights: Object.fromEntries(voters.map((did) => [did, poll.weights![did] ?? 1])),
      }),
      deadlineMs: voters.every((did) => did in poll.decided) ? ballotMs.signOnly : ballotMs.withCalls,
      signal: AbortSignal.any([signal, lost.signal]),
    });
    const confidence = voters.length === wanted.voters.length ? confidenceOf?.(outcome) : undefined;
    const ballots = listBallots(certificate);
    const verdict = {
      question: poll.question,
      outcome,
      ballots,
      certificate,
      ...(confidence && { confidence }),
    };
    await postNote(member, { verdict });
    return verdict;
  } catch (error) {
    if (!lost.signal.aborted || signal.aborted) throw error;
    return holdVote(member, { ...poll, voters: voters.filter((did) => did !== lost.signal.reason) }, signal);
  } finally {
    for (const stop of watches) stop();
  }
}

/** Votes in this job's polls until the returned function is called. */
export function serveVotes(member: Member): () => void {
  const { job } = member;
  return answerTopic(
    job.agent,
    { kind: 'job', id: job.space.id },
    (question) => castBallot(member, question),
    job.onProblem,
  );
}

async function castBallot(member: Member, { rule, options }: Question): Promise<Answer> {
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
      .filter(({ label }) => (label === chosen) === isChosen)
      .flatMap(({ evidence }) => evidence.flatMap(({ claim }) => claim ?? []));
  const [kept, rejected] = [claimsOf(true), claimsOf(false)];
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
