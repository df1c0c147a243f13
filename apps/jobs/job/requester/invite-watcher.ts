/**
 * Invites a watcher, which reads a job without being a member. The team does not wait for it, and the requester relays
 * its concerns.
 */

import type { Agent, FoundSkill } from '../../../../client/connection/index.ts';
import type { Space } from '../../../../client/space/index.ts';
import { oneLine } from '../../../../protocol/models/fence.ts';
import type { AskInit } from './ask-types.ts';

/** The maximum number of concerns relayed, so that a watcher cannot keep a job open forever. */
const concernsMax = 8;

export function findWatcher(agent: Agent): Promise<string | undefined> {
  return agent.directory.read('watcher', async (query) => {
    const wanted = { limit: 1, filter: { tags: ['watcher'] } };
    const { items } = await query('discover', 'Watches how a group works together', wanted);
    return (items as FoundSkill[])[0]?.hits[0]?.agent;
  });
}

/** Invites an agent with the tag `watcher`, if there is one. Returns a function that stops relaying its concerns. */
export function inviteWatcher(
  agent: Agent,
  space: Space,
  { query: goal, onProblem = () => undefined }: AskInit,
): () => void {
  let watcher: string | undefined;
  let count = 0;
  async function invite(): Promise<void> {
    watcher = await findWatcher(agent);
    if (watcher !== undefined && !space.isClosed) {
      await agent.send({ type: 'invite', to: watcher, space: space.id, goal, reader: true });
    }
  }
  invite().catch(onProblem);
  return agent.on('message', (message) => {
    if (
      message.type !== 'concern' ||
      message.from !== watcher ||
      message.context?.watched !== space.id ||
      ++count > concernsMax
    ) {
      return;
    }
    const text = oneLine(
      String(typeof message.content === 'object' ? message.content.text : message.content),
      300,
    );
    space.post({ type: 'concern', severity: 'note', content: `The watcher says: ${text}` }).catch(onProblem);
  });
}
