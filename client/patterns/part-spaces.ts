/** A winner's side of a coalition's space, which exists only once a winner asks for it. */
import { auctionMark } from '../../protocol/auction/index.ts';
import type { Did, MessageId } from '../../protocol/brand.ts';
import { evictOldest } from '../../protocol/collections/bounded.ts';
import { type Agent, holdRequests, sleep, waitFor } from '../connection/index.ts';
import { answerInvitation } from '../decisions/index.ts';
import { followSpace, type Space } from '../space/index.ts';

/** The coalitions whose invitations an agent still accepts. Its part may end before another winner asks for the space. */
const recentMax = 256;
/** How long a member waits for the other winners to join. A Python agent never does. */
const gatherMs = 500;

interface RecentCoalition {
  readonly requester: Did;
  /** As the coalition's invitation says. */
  winnerCount?: number;
}

export interface JoinedSpace {
  readonly space: Space;
  /** Resolves once this agent is a member. */
  readonly ready: Promise<void>;
}

/** By agent and id, the oldest first. */
const recentByAgent = new WeakMap<Agent, Map<string | undefined, RecentCoalition>>();

/** Lets the agent accept the invitation of a coalition that has given it a part. Returns the function that asks for one. */
export function expectSpace(agent: Agent, id: MessageId, requester: Did, signal: AbortSignal) {
  const recent = recentByAgent.get(agent) ?? acceptInvitations(agent);
  recentByAgent.set(agent, recent);

  const coalition = recent.get(id) ?? { requester };
  recent.delete(id);
  recent.set(id, coalition);
  evictOldest(recent, recentMax);

  return () => joinSpace(agent, id, coalition, signal);
}

function acceptInvitations(agent: Agent) {
  const recent = new Map<string | undefined, RecentCoalition>();

  agent.on('message', (message) => {
    const coalition = message.type === 'invite' ? recent.get(message.space) : undefined;
    if (message.type !== 'invite' || coalition?.requester !== message.from) return;

    coalition.winnerCount = Number(message.ext?.[auctionMark] ?? 1);
    answerInvitation(agent, message).catch(agent.report);
  });
  return recent;
}

/** Asks the requester for an invitation. After an earlier part, the node already has this agent as a member. */
function joinSpace(
  agent: Agent,
  id: MessageId,
  coalition: RecentCoalition,
  signal: AbortSignal,
): JoinedSpace {
  const space = followSpace(agent, id);
  const joining = waitFor<void>({ signal }, (resolve, reject) => {
    const request = { to: coalition.requester, task: id, fencing: 0, ext: { [auctionMark]: id } };
    agent.send({ type: 'progress', ...request }).catch(reject);
    return [space.onChange(() => space.members().includes(agent.did) && resolve())];
  });
  holdRequests(agent.did, id, joining);

  const isComplete = () => space.members().length > (coalition.winnerCount ?? 0);
  const ready = joining.then(async () => {
    if (!isComplete()) await sleep(gatherMs, signal, (wake) => space.onChange(() => isComplete() && wake()));
  });
  // The error goes to any caller that uses the space, so it must not count as unhandled here.
  void Promise.allSettled([ready]);

  const { post, digest, leave } = space;
  space.post = (entry) => ready.then(() => post(entry));
  space.digest = () => ready.then(digest);
  space.leave = (reason) => ready.then(() => leave(reason));
  return { space, ready };
}
