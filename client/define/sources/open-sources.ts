/** `self.sources`. The agent's node asks the sources, with the permissions of the agent's token. */
import { environmentOf } from '../../../protocol/identity/environment.ts';
import type { Sources } from '../../../protocol/sources/index.ts';
import { type Agent, holdDeadline, postToSources } from '../../connection/index.ts';
import { fail } from '../agent/options.ts';
import { repeatIfNodeLost } from '../agent/reconnect.ts';

/** Answers instead of the node, which has no sources in a test or a simulation. */
export type ScriptedSources = {
  readonly [Name in keyof Sources]?: (...given: Parameters<Sources[Name]>) => unknown;
};

/** `readSignal` returns the signal of the running handler, and `around` wraps each request. */
export function openSources(
  agent: Agent,
  readSignal: () => AbortSignal,
  scripted: ScriptedSources | undefined,
  around: <Result>(name: string, read: () => Promise<Result>) => Promise<Result>,
): Sources {
  const environment = environmentOf(agent.name);
  const send =
    (name: keyof Sources) =>
    <Result>(request: object = {}) =>
      around(name, () => read<Result>(name, request));

  async function read<Result>(name: keyof Sources, request: object): Promise<Result> {
    if (scripted !== undefined) {
      const answer =
        scripted[name] ??
        fail(
          `Simulated nodes have no sources. In testMesh, script them with the option \`sources: { ${name} }\`.`,
        );
      return answer(request as never) as Result;
    }

    const path = environment === '' ? name : `${name}?environment=${environment}`;
    const late = new AbortController();
    const signal = AbortSignal.any([readSignal(), late.signal]);
    const reply = repeatIfNodeLost(agent, signal, () => postToSources<Result>(agent, path, request, signal));
    const { timeoutMs = Infinity } = request as { readonly timeoutMs?: number };
    return holdDeadline(
      agent,
      { what: `The request \`${name}\``, endsAt: Date.now() + timeoutMs, late },
      reply,
    );
  }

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
