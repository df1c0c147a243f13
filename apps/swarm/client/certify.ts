/** The BFT vote on a search's result. One member of each node measures it again, and their nodes agree on the count. */

import { decide, type Question } from '../../../client/decisions/index.ts';
import { answerTopic, listBallots } from '../../../client/internal.ts';
import { connectSpace } from '../../../client/space/index.ts';
import { compareText } from '../../../protocol/bytes.ts';
import { rosterMax } from '../../../protocol/consensus/quorum.ts';
import type { RosterRecord } from '../../../protocol/consensus/roster.ts';
import { ballotTopicMark } from '../../../protocol/decisions/index.ts';
import { hashOf } from './entries.ts';
import { assess } from './measure.ts';
import type { Swarm } from './swarm.ts';
import type { Attempt } from './swarm-view.ts';
import type { SwarmProblem } from './types.ts';

const nodesMin = 4;

/** Returns a function that stops voting. */
export function voteOnResults({ agent, view, id }: Swarm, problem: SwarmProblem): () => void {
  return answerTopic(agent, { kind: 'search', id }, async ({ topic: { item = '' } }: Question) => {
    const attempt = view.find(item);
    const outcome = attempt ? (await assess(view, problem, attempt, view.start)).outcome : 'unable';
    if (outcome === 'unable') return undefined;
    return outcome === 'confirmed' ? 'yes' : 'no';
  });
}

/** @throws Error that says why there is no certificate */
export async function certify(swarm: Swarm, attempt: Attempt, signal: AbortSignal) {
  const { agent, view } = swarm;
  const members = (await swarm.listMembers()).sort(
    (a, b) => view.countFalseReports(b.author) - view.countFalseReports(a.author),
  );
  const voters = [
    ...new Map(members.map(({ node, author }) => [node, author])).set(agent.node, agent.did).values(),
  ]
    .sort((a, b) => compareText(hashOf(attempt.id, a), hashOf(attempt.id, b)))
    .slice(0, rosterMax);
  if (voters.length < nodesMin) {
    throw new Error(`It needs members on ${nodesMin} nodes, and has them on ${voters.length}.`);
  }
  const topic = { kind: 'search', id: swarm.id, item: attempt.id };
  const question = `Does the attempt ${attempt.id} improve on the start of the search ${swarm.id}?`;
  const { space } = await connectSpace(
    agent,
    voters.filter((did) => did !== agent.did),
    { goal: question, ext: { [ballotTopicMark]: topic } },
  );
  try {
    const deadlineMs = 2 * view.terms.leaseMs;
    const { outcome, reason, certificate } = await decide(agent, space.id, {
      question,
      topic,
      options: ['yes', 'no'],
      rule: 'byzantine',
      voters,
      deadlineMs,
      signal,
    });
    const yesCount = listBallots(certificate).filter(({ choice }) => choice === 'yes').length;
    if (outcome !== 'yes' || yesCount <= voters.length / 2) {
      throw new Error(`${yesCount} of ${voters.length} nodes confirmed the result (${reason ?? outcome}).`);
    }
    if ((certificate.roster as RosterRecord | undefined)?.label !== 'byzantine') {
      throw new Error(`Fewer than ${nodesMin} nodes took part in the vote.`);
    }
    return certificate;
  } finally {
    space.forget();
    await space.dissolve('the vote is over').catch(agent.report);
  }
}
