/**
 * A vote fixes its voters' keys before the first ballot. So if an instance is lost, the vote is held again with another
 * instance in its place. The other voters repeat their ballots, and only the last round counts.
 */

import type { Did } from '../../../protocol/brand.ts';
import { evictOldest } from '../../../protocol/collections/bounded.ts';
import {
  type AttachedAgent,
  listServing,
  sleep,
  unlessAborted,
  watchIfSlow,
} from '../../connection/index.ts';
import { type Question, voteMark } from '../../decisions/index.ts';
import type { Caller } from '../calling/call-skills.ts';
import { MachineLoads, type Voter } from './vote-machines.ts';

/** One round of a vote. */
export interface Round {
  readonly voters: readonly Voter[];
  /** The voters whose ballots have arrived. */
  readonly cast: Set<Did>;
  /** Those of them that this round can count without their machines. */
  readonly counted: Set<Did>;
  /** The instances that were replaced before. */
  readonly lost: ReadonlySet<Did>;
}

export const hasReplicas = ({ voters }: Round) => voters.some(({ identity }) => identity !== undefined);

/** No event announces a new instance, so a voter that is lost has its substitute sought this often. */
const pollMs = 1_000;
const rememberedMax = 1_000;

/**
 * Replaces the instances that are offline, suspect or `silent`.
 * Returns `undefined` if another round would gain no ballot, or would lose one.
 */
export async function replaceVoters(
  { agent, signal }: Caller,
  { voters, cast, counted, lost }: Round,
  silent: readonly Did[] = [],
): Promise<readonly Voter[] | undefined> {
  const identities = voters.map(({ did, identity = did }) => identity);
  const listed = await unlessAborted(agent.listAgents(identities), signal);
  const byIdentity = Map.groupBy(listed, ({ identity }) => identity);

  const loads = new MachineLoads();
  const current = new Set(voters.map(({ did }) => did));
  for (const attachedAgent of listed) if (current.has(attachedAgent.did)) loads.take([attachedAgent]);

  const next = voters.map((voter) => {
    if (voter.identity === undefined) return voter;

    const instances = byIdentity.get(voter.identity) ?? [];
    const own = instances.find(({ did }) => did === voter.did);
    if (own !== undefined && isAnswering(own) && !silent.includes(voter.did)) return voter;

    const others = listServing(
      instances.filter((instance) => instance !== own && isAnswering(instance) && !lost.has(instance.did)),
    );
    const other = loads.take(others.filter(({ node }) => node !== own?.node)) ?? others[0];
    return other === undefined ? voter : { ...voter, did: other.did };
  });

  const answering = new Set(listed.filter(isAnswering).map(({ did }) => did));
  const gainsBallot = voters.some((voter, at) => voter !== next[at] && !counted.has(voter.did));
  const losesBallot = next.some(({ did }) => cast.has(did) && !answering.has(did));
  return gainsBallot && !losesBallot ? next : undefined;
}

/** Resolves with the next round's voters, as soon as one of these is lost. */
export async function awaitLostVoter(caller: Caller, round: Round) {
  const away = new Set<Did>();
  let wake: (() => void) | undefined;
  const listInstances = () => round.voters.flatMap(({ did, identity }) => (identity ? did : []));
  const unwatch = watchIfSlow(caller.agent, listInstances, ({ agent, isOnline, verdict }) => {
    away[isOnline && verdict === 'alive' ? 'delete' : 'add'](agent);
    if (away.has(agent)) wake?.();
  });

  try {
    for (;;) {
      await sleep(away.size > 0 ? pollMs : Infinity, caller.signal, (end) => {
        wake = end;
        return () => undefined;
      });
      const next = await replaceVoters(caller, round);
      if (next !== undefined) return next;
    }
  } finally {
    unwatch();
  }
}

const isAnswering = ({ isOnline, verdict }: AttachedAgent) => isOnline && verdict === undefined;

/** Lets a voter's handler run once for all rounds of a vote. */
export class CastBallots<Choice> {
  readonly #choices = new Map<string, Choice>();

  castOnce({ from, question, options, rule, topic }: Question, choose: () => Choice): Choice {
    if (!topic.item?.startsWith(voteMark)) return choose();

    const key = JSON.stringify([topic.item, from, question, options, rule]);
    if (!this.#choices.has(key)) remember(this.#choices, key, choose());
    return this.#choices.get(key)!;
  }
}

function remember<Key, Value>(known: Map<Key, Value>, key: Key, value: Value): void {
  known.set(key, value);
  evictOldest(known, rememberedMax);
}
