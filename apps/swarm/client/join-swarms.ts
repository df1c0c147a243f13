/** Offers an agent's workers to every search of the mesh whose problem it can score. */

import type { Agent } from '../../../client/connection/index.ts';
import { openMemory } from '../../../client/graph/index.ts';
import { aFunction, checkOptions, sleep } from '../../../client/internal.ts';
import { printableLine } from '../../../protocol/formatting/printable.ts';
import { toText } from './measure.ts';
import { type MemberInit, takePart } from './member.ts';
import { memberShape } from './run-swarm.ts';
import { listSwarms, Swarm, swarmSubject } from './swarm.ts';
import type { SwarmProblem } from './types.ts';

interface WatchInit {
  readonly signal?: AbortSignal | undefined;
  /** Receives the reason when the agent leaves a search early. @default printed */
  readonly warn?: (line: string) => void;
}

/** After an error, an agent leaves the search to the others for this long. The time doubles with each further error. */
const restMs = 60_000;
/** How long members stay for the BFT vote if the user is away. */
const voteWaitMs = 86_400_000;

/** Calling it is the owner's consent to such work. Resolves when `signal` aborts or the agent closes. */
export async function joinSwarms<Candidate, Data>(
  agent: Agent,
  problem: SwarmProblem<Candidate, Data>,
  init: NoInfer<MemberInit<Candidate, Data>> & WatchInit = {},
): Promise<void> {
  checkOptions('joinSwarms', init, { ...memberShape, warn: aFunction.optional() });
  await watchSwarms(agent, [problem.name], init, (swarm, signal) =>
    helpWith(swarm, problem, { ...init, signal }),
  );
}

const awaitsVote = ({ view: { terms, ends } }: Swarm) =>
  terms.byzantine === true && !ends.has('concluded') && Date.now() < terms.endsAt + voteWaitMs;

/** Takes part in one search, without determining its result. */
export function helpWith(swarm: Swarm, problem: SwarmProblem, init: MemberInit): Promise<void> {
  return takePart(swarm, problem, init, async (signal) => {
    while (awaitsVote(swarm)) await swarm.changed(signal);
  });
}

/** Calls `serve` for each running search of these problems. */
export async function watchSwarms(
  agent: Agent,
  problems: readonly string[],
  init: WatchInit,
  serve: (swarm: Swarm, signal: AbortSignal) => Promise<void>,
): Promise<void> {
  const { warn = (line) => console.warn(printableLine(line)) } = init;
  const closed = new AbortController();
  const signal = AbortSignal.any([closed.signal, ...(init.signal ? [init.signal] : [])]);
  const pause = (ms: number) => sleep(ms, signal).catch(() => undefined);
  const served = new Map<string, Promise<void>>();

  async function join(id: string): Promise<void> {
    for (let waitMs = restMs; !signal.aborted; waitMs *= 2) {
      let swarm: Swarm | undefined;
      try {
        swarm = await Swarm.open(agent, id);
        if (!swarm.view.endReason(Date.now()) || awaitsVote(swarm)) await serve(swarm, signal);
        return;
      } catch (error) {
        if (!signal.aborted) {
          warn(`leaves the search ${id.slice(0, 6)} for ${waitMs / 60_000} min: ${toText(error)}`);
        }
      } finally {
        swarm?.close();
      }
      await pause(waitMs);
    }
  }

  async function look(): Promise<void> {
    try {
      for (const { id, terms } of await listSwarms(agent)) {
        const closesAt = terms.endsAt + (terms.byzantine ? voteWaitMs : 0);
        if (problems.includes(terms.problem) && !served.has(id) && Date.now() < closesAt) {
          served.set(id, join(id));
        }
      }
    } catch (error) {
      if (!signal.aborted) warn(`cannot look for searches: ${toText(error)}`);
    }
  }

  const endings = [
    openMemory(agent, 'commons').subscribe({ types: ['thread'], subject: swarmSubject }, look),
    agent.on('up', look),
    agent.on('over', () => closed.abort()),
  ];
  void look();
  await pause(Infinity);
  for (const end of endings) end();
  await Promise.all(served.values());
}
