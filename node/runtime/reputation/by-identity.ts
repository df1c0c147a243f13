/** Records name the instance that did the work, as every release expects. The node books them under its lasting identity. */
import type { TeamHistoryInput } from '../../../discovery/learning/index.ts';
import type { ReputationInput, SealedOutcome } from '../../../discovery/reputation/index.ts';
import type { PeerCore } from '../core/index.ts';

export function outcomesByIdentity({ instances }: PeerCore, input: ReputationInput): ReputationInput {
  function rename<Outcome extends SealedOutcome>(outcome: Outcome): Outcome {
    const { body } = outcome;
    const agent = instances.identityOf(body.agent, body.at);
    const rater = instances.identityOf(body.rater, body.at);
    // An agent gains nothing from the ratings of its own instances.
    if (agent === rater || (agent === body.agent && rater === body.rater)) return outcome;
    return { ...outcome, bytes: outcome.bytes, body: { ...body, agent, rater } };
  }

  switch (input.type) {
    case 'load':
      return { ...input, outcomes: [...input.outcomes].map(rename) };
    case 'outcome-received':
      return { ...input, outcome: rename(input.outcome) };
    case 'trusted-added':
      return { ...input, trusted: input.trusted.map((did) => instances.identityOf(did)) };
    default:
      return input;
  }
}

export function teamsByIdentity({ instances }: PeerCore, input: TeamHistoryInput): TeamHistoryInput {
  if (!('play' in input) || !input.play.body.members.some(({ agent }) => instances.all.has(agent))) {
    return input;
  }

  const { body } = input.play;
  const asker = instances.identityOf(body.asker, body.at);
  const members = body.members.map((member) => {
    const agent = instances.identityOf(member.agent, body.at);
    return agent === asker ? member : { ...member, agent };
  });
  return { ...input, play: { ...input.play, body: { ...body, members } } } as TeamHistoryInput;
}

/** Adds each instance's score under its identity, which is how a booked record names it. */
export function scoresByIdentity({ instances }: PeerCore, scores: Readonly<Record<string, number>>) {
  const renamed = Object.entries(scores).map(
    ([agent, score]) => [instances.identityOf(agent), score] as const,
  );
  return { ...scores, ...Object.fromEntries(renamed) };
}
