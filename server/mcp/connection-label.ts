/** The private sources that an assistant has read. Its model may repeat anything, so the label only grows. */
import { type AgentStore, createMemoryStore } from '../../client/connection/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import type { Label, PrivateOwner } from '../../protocol/privacy/index.ts';

export type ConnectionLabel = ReturnType<typeof openConnectionLabel>;

export const privateReminder =
  'You have read private sources. Do not pass their content to anybody outside their audience: ampmesh does not check this call, or your other tools.';

/** No conversation's name has a colon. */
export const sessionPrefix = 'session:';

const bucket = 'mcp-label-1';

/** HTTP has no connection that ends, so its label is stored under the name of a conversation or a session. */
export function openConnectionLabel(lasting?: AgentStore, conversation = '') {
  const store = lasting ?? createMemoryStore();
  const own = `${bucket}/${conversation}`;
  const read = (): Label => store.keys(own).map((agent) => ({ agent, epoch: 0 }));
  function add({ agent }: PrivateOwner): void {
    if (store.load(own, agent) === undefined) store.save(own, agent, 'read');
  }

  return {
    read,
    add,
    endsWithSession: lasting === undefined || conversation.startsWith(sessionPrefix),
    /** The options of one request to the sources. */
    access: () => ({ label: read(), onPrivate: add }),
  };
}

/** For a tool that publishes to every node. @throws AmpError AMP-1212 */
export function refuseIfLabelled(label: ConnectionLabel): void {
  if (label.read().length > 0) {
    throw new AmpError(
      'AMP-1212',
      'Nothing was published: you have read private sources, and the whole mesh would get this text.',
      {},
      undefined,
      `Your user can publish it, or ${label.endsWithSession ? 'start a new session' : 'start afresh with a new ?conversation=NAME in the URL of this server'}.`,
    );
  }
}
