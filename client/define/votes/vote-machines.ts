/** A machine controls the ballots of all voters that it runs. So a vote spreads them, and says what it then tolerates. */
import type { Did } from '../../../protocol/brand.ts';
import { faultMax } from '../../../protocol/consensus/quorum.ts';
import type { RosterRecord } from '../../../protocol/consensus/roster.ts';
import { fieldsOf } from '../../../protocol/fields-of.ts';
import { type Agent, type AttachedAgent, listServing } from '../../connection/index.ts';
import type { DecideRule } from '../../decisions/index.ts';
import type { AgentRef, VoteResult } from '../types.ts';

export type Voter = Pick<AttachedAgent, 'did' | 'name' | 'identity'>;

/** Counts the voters of each machine. */
export class MachineLoads {
  readonly #counts = new Map<string, number>();

  /** Takes the first of the instances whose machine has the fewest voters. */
  take(instances: readonly AttachedAgent[]): AttachedAgent | undefined {
    const countOf = ({ node }: AttachedAgent) => this.#counts.get(node) ?? 0;
    const [least] = instances.toSorted((a, b) => countOf(a) - countOf(b));
    if (least !== undefined) this.#counts.set(least.node, countOf(least) + 1);
    return least;
  }
}

/** Chooses an instance of each replicated voter, unless the caller has named one. */
export async function spreadVoters(
  agent: Agent,
  voters: readonly Voter[],
  refs: readonly AgentRef[],
): Promise<readonly Voter[]> {
  if (voters.every(({ identity }) => identity === undefined)) return voters;

  const listed = await agent.listAgents(voters.map(({ did, identity = did }) => identity));
  const byIdentity = Map.groupBy(listed, ({ did, identity = did }) => identity);
  const named = new Set(
    refs.map((ref) => (typeof ref === 'string' ? ref : (fieldsOf(ref).instanceOf ?? ref.did))),
  );
  const choices = voters.map(({ did, identity = did }, position) => {
    const instances = byIdentity.get(identity) ?? [];
    const own = instances.filter((instance) => instance.did === did);
    const isPinned = own.some(
      ({ name, identityName }) => named.has(did) || (name !== identityName && named.has(name)),
    );
    const others = listServing(instances).filter(
      (attachedAgent) => attachedAgent.did !== did && attachedAgent.verdict === undefined,
    );
    return { position, instances: isPinned ? own : [...own, ...others] };
  });

  const loads = new MachineLoads();
  const spread = [...voters];
  const holders = matchMachines(choices.sort((a, b) => a.instances.length - b.instances.length));
  for (const [node, { position, instances }] of holders) {
    spread[position] = loads.take(instances.filter((instance) => instance.node === node))!;
  }

  const matched = new Set(holders.values());
  for (const { position, instances } of choices.filter((choice) => !matched.has(choice))) {
    spread[position] = loads.take(instances) ?? voters[position]!;
  }
  return spread;
}

/** Gives as many voters as possible a machine of their own: a maximum bipartite matching, by augmenting paths. */
export function matchMachines<Choice extends { readonly instances: readonly { readonly node: string }[] }>(
  choices: readonly Choice[],
): ReadonlyMap<string, Choice> {
  const holders = new Map<string, Choice>();

  function place(choice: Choice, tried: Set<string>): boolean {
    const free =
      choice.instances.find(({ node }) => !holders.has(node)) ??
      choice.instances.find(({ node }) => !tried.has(node) && place(holders.get(node)!, tried.add(node)));
    if (free !== undefined) holders.set(free.node, choice);
    return free !== undefined;
  }

  for (const choice of choices) place(choice, new Set());
  return holders;
}

/** @param cast the voters whose ballots were counted */
export async function judgeMachines(
  agent: Agent,
  cast: readonly Did[],
  voterCount: number,
  rule: DecideRule,
  roster: RosterRecord | undefined,
): Promise<Pick<VoteResult, 'machineCount' | 'toleratedFaults' | 'warning'>> {
  const listed = cast.length === 0 ? [] : await agent.listAgents(cast);
  const counts = [...Map.groupBy(listed, ({ node }) => node).values()]
    .map(({ length }) => length)
    .sort((a, b) => b - a);

  // Half of the ballots cause a tie, which one of their voters may break. A threshold is a share of all listed voters.
  const thresholds = { unanimity: voterCount, 'two-thirds': (2 * voterCount) / 3, majority: voterCount / 2 };
  const decisive = thresholds[rule as keyof typeof thresholds] ?? cast.length / 2;
  let held = cast.length - listed.length;
  let harmlessCount = 0;
  for (const count of counts) {
    held += count;
    if (held < decisive) harmlessCount += 1;
  }

  const agreedFaults = roster?.label === 'byzantine' ? faultMax(roster.members.length) : 0;
  const warning = `One machine cast ${counts[0]} of the ${cast.length} ballots, so it could decide this vote.`;
  return {
    machineCount: counts.length,
    toleratedFaults: Math.min(agreedFaults, harmlessCount),
    ...(counts.length > 0 && harmlessCount === 0 && { warning }),
  };
}
