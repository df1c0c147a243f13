/** `self.sources`. The agent's node asks the sources, with the permissions of the agent's token. */
import { environmentOf } from '../../protocol/environment.ts';
import type { Sources } from '../../protocol/sources/index.ts';
import { type Agent, postToSources } from '../connection/index.ts';
import { repeatIfNodeLost } from './reconnect.ts';

/** `readSignal` returns the signal of the running handler. */
export function openSources(agent: Agent, readSignal: () => AbortSignal): Sources {
  const environment = environmentOf(agent.name);
  const send =
    (name: keyof Sources) =>
    <Result>(request: object = {}) => {
      const path = environment === '' ? name : `${name}?environment=${environment}`;
      const signal = readSignal();
      return repeatIfNodeLost(agent, signal, () => postToSources<Result>(agent, path, request, signal));
    };

  return {
    catalogue: send('catalogue'),
    query: send('query'),
    grep: send('grep'),
    follow: send('follow'),
    open: send('open'),
    lookup: send('lookup'),
    match: send('match'),
    changes: send('changes'),
  };
}
