/** Topics that agents name: whoever listens just then hears it. What must not be missed goes into a queue. */
import { AmpError } from '../../protocol/errors.ts';
import { isOwnTopic, topicMark } from '../../protocol/own-marks.ts';
import type { Agent, DeliveredOf } from './agent-types.ts';

export interface OwnTopic {
  /** Resolves with the message's id. Its author does not hear it. */
  publish(content: string | Record<string, unknown>): Promise<string>;
  /** Until the answer is called, also after a change of node. */
  subscribe(listener: (message: DeliveredOf<'proposal'> & { readonly topic: string }) => void): () => void;
}

/** For the whole mesh, or for the members of `space`. To listen, `builds/*` stands for all that begin so. */
export function openTopic(agent: Agent, topic: string, place: { readonly space?: string } = {}): OwnTopic {
  const what = `"${topic}" is no topic: up to 128 letters, digits and _./:- but not messages, events, graph or document.`;
  if (!isOwnTopic(topic)) throw new AmpError('AMP-1005', what, { path: 'topic' });
  return {
    async publish(content) {
      if (topic.endsWith('*')) throw new AmpError('AMP-1005', what, { path: 'topic' });
      return agent.send({ type: 'proposal', content, ...place, ext: { [topicMark]: topic } });
    },
    subscribe: (listener) =>
      agent.subscribe({ topic, types: ['proposal'], ...place }, (event) => {
        const message = event.message as DeliveredOf<'proposal'>;
        listener({ ...message, topic: String(message.ext?.[topicMark]) });
      }),
  };
}
