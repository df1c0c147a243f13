/** Holds one round of a vote in a space of its own, for voters that need an invitation. */

import type { Did } from '../../../protocol/brand.ts';
import { voteOnlyMark } from '../../../protocol/crowds.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { thinkingMark } from '../../../protocol/models/thinking.ts';
import { makeId } from '../../connection/index.ts';
import { type DecideOutcome, type DecisionInit, holdDecision, voteMark } from '../../decisions/index.ts';
import { connectSpace } from '../../space/index.ts';
import type { Caller } from '../calling/call-skills.ts';
import { hasReplicas, type Round, replaceVoters } from './lost-voters.ts';

export interface HeldRound {
  readonly decided: DecideOutcome;
  readonly space: string;
  /** The voters that may not report their LLM calls. */
  readonly unmetered: readonly Did[];
}

/** @param describe is called again after the invitations, which use up time */
export async function holdInSpace(
  caller: Caller,
  round: Round,
  vote: string,
  describe: () => DecisionInit,
): Promise<HeldRound> {
  const { agent } = caller;
  const id = makeId();
  const voters = round.voters.map(({ did }) => did);
  // An invitation to itself opens the space if nobody else votes.
  const invited = voters.length === 1 ? voters : voters.filter((did) => did !== agent.did);

  const metered = new Set<string>([agent.did]);
  const stop = agent.on('message', ({ type, space, from, ext }) => {
    if (type === 'accept' && space === id && ext?.[thinkingMark] === true) metered.add(from);
  });
  const ext = { [voteOnlyMark]: true, ...(hasReplicas(round) && { [voteMark]: vote }) };
  const invitation = { id, goal: describe().question, ext };
  const { space, refused } = await connectSpace(agent, invited, invitation).finally(stop);
  space.forget();

  try {
    await checkReplies(caller, round, refused);
    const decided = await holdDecision(agent, id, describe());
    return { decided, space: id, unmetered: voters.filter((did) => !metered.has(did)) };
  } finally {
    await agent.send({ type: 'dissolve', space: id, reason: 'the vote is over' }).catch(agent.report);
  }
}

/** Ends a round if a voter refuses, or if a silent one has a substitute. Another replica may then vote in its place. */
async function checkReplies(caller: Caller, round: Round, refused: ReadonlyMap<Did, string>): Promise<void> {
  const absent = [...refused.keys()];
  const refuser = round.voters.find(({ did }) => (refused.get(did) ?? 'no-answer') !== 'no-answer');
  if (refuser !== undefined) {
    const what = `${refuser.name} does not vote: ${refused.get(refuser.did)}.`;
    throw new AmpError('AMP-1857', what, { absent }, undefined, 'Leave it out of `voters`.');
  }

  const mayReplace = absent.length > 0 && round.lost.size === 0 && hasReplicas(round);
  if (mayReplace && (await replaceVoters(caller, round, absent)) !== undefined) {
    throw new AmpError('AMP-1857', 'A replica did not answer the invitation.', { absent });
  }
}
