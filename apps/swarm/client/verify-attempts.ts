/**
 * Verification without an auctioneer. Idle members bid in the graph for an attempt that claims a record, and each
 * computes the same winners by lot. The author takes no part, and cannot know the bids when it publishes.
 */

import { openMemory } from '../../../client/graph/index.ts';
import { makeId, sleep } from '../../../client/internal.ts';
import { compareText } from '../../../protocol/bytes.ts';
import { hashOf } from './entries.ts';
import { assess, measureGain, retest } from './measure.ts';
import type { Swarm } from './swarm.ts';
import { type Attempt, isTrusted, type SwarmView } from './swarm-view.ts';
import type { SwarmProblem } from './types.ts';

type Members = Awaited<ReturnType<Swarm['listMembers']>>;

/** Time for the bids of other nodes to arrive. A later bid only causes one more verification. */
const bidMs = 250;
const verifierCount = 2;
const disputedVerifierCount = 5;
/** After so many, nobody spends time on an author's attempts. */
const falseReportsMax = 3;

/** The best attempt, and the attempts that claim to beat it. Attempts by authors with false reports come last. */
export function listContenders(view: SwarmView, node: string): Attempt[] {
  const best = view.best(node);
  const count = view.byClaim.findIndex(({ claimed }) => !view.beats(claimed, best.score));
  const falseCount = ({ author }: Attempt) => view.countFalseReports(author);
  return [...new Set([...view.byClaim.slice(0, count), best])]
    .filter(
      (attempt) =>
        attempt !== view.start && (falseCount(attempt) < falseReportsMax || attempt.verdicts.length > 0),
    )
    .sort((a, b) => falseCount(a) - falseCount(b));
}

function countWanted({ verdicts }: Attempt): number {
  const isDisputed = new Set(verdicts.map(({ outcome }) => outcome === 'confirmed')).size > 1;
  return (isDisputed ? disputedVerifierCount : verifierCount) - verdicts.length;
}

/** The members that could still give a verdict that counts. */
function listEligible(view: SwarmView, attempt: Attempt, members: Members): Members {
  const involved = [attempt, ...view.verdictsOn(attempt.id)];
  return members.filter(
    ({ node, author }) => !involved.some((party) => party.node === node || party.author === author),
  );
}

/** Whether a member that is online will still measure the attempt. */
export function awaitsVerdict(view: SwarmView, attempt: Attempt, members: Members): boolean {
  if (listEligible(view, attempt, members).length > 0) return countWanted(attempt) > 0;
  const isOnItsNode = ({ node }: { readonly node: string }) => node === attempt.node;
  return (
    attempt.verdicts.length === 0 &&
    members.some(isOnItsNode) &&
    !view.verdictsOn(attempt.id).some(isOnItsNode)
  );
}

/** Runs until `signal` aborts, and throws its reason. */
export async function verifyAttempts(
  swarm: Swarm,
  problem: SwarmProblem,
  signal: AbortSignal,
): Promise<never> {
  const { agent, view } = swarm;
  const { leaseMs, exact, thorough } = view.terms;
  const secret = makeId();
  const triedAt = new Map<string, number>();
  const isRecent = (atMs = -Infinity) => Date.now() - atMs < leaseMs;

  /** The bids of those that are still expected to answer, one for each node, the winners first. */
  function rankBids(attempt: Attempt, members: Members) {
    const eligible = listEligible(view, attempt, members);
    const bids = view
      .bidsOn(attempt.id)
      .filter(({ at, author }) => isRecent(at) && eligible.some((party) => party.author === author));
    const seed = bids.map(({ id }) => id).sort();
    const lotOf = (key: string) => hashOf(...seed, key);
    return bids
      .sort(
        (a, b) =>
          view.countFalseReports(a.author) - view.countFalseReports(b.author) ||
          compareText(lotOf(a.node) + a.id, lotOf(b.node) + b.id),
      )
      .filter((bid, at, all) => all.findIndex(({ node }) => node === bid.node) === at);
  }

  function chooseRole(attempt: Attempt, members: Members): 'bid' | 'measure' | undefined {
    const isHere = (party: { readonly node: string; readonly author: string }) =>
      party.node === agent.node || party.author === agent.did;
    const own = view.verdictsOn(attempt.id).filter(isHere);
    if (isRecent(triedAt.get(attempt.id)) || own.some(({ outcome }) => outcome !== 'unable')) {
      return undefined;
    }
    if (isHere(attempt)) {
      const isAlone = listEligible(view, attempt, members).length === 0 || !isRecent(attempt.at);
      return isAlone && attempt.node === agent.node && attempt.verdicts.length === 0 ? 'measure' : undefined;
    }
    const wantedCount = countWanted(attempt);
    if (wantedCount <= 0) {
      // Accomplices could confirm a record before others bid. So about two more nodes, which nobody can predict, audit it.
      const chance = 2 / Math.max(1, new Set(members.map(({ node }) => node)).size - 1 - verifierCount);
      const draw = Number.parseInt(hashOf(secret, attempt.id).slice(0, 4), 16) / 2 ** 16;
      return attempt === view.best() && draw < chance ? 'measure' : undefined;
    }
    if (own.length > 0) return 'measure';
    const bids = rankBids(attempt, members);
    const rank = bids.findIndex(isHere);
    if (rank >= 0) return rank < wantedCount && bids[rank]!.author === agent.did ? 'measure' : undefined;
    return bids.length < wantedCount ? 'bid' : undefined;
  }

  /** All verifiers of an attempt compare it with the same record. An exact score needs only to be reproduced. */
  function findReference(attempt: Attempt): Attempt {
    if (exact) return view.start;
    const earlier = view.verdictsOn(attempt.id).flatMap(({ against }) => view.find(against) ?? []);
    return [...earlier, ...view.records].find(
      (candidate) => candidate !== attempt && isTrusted(candidate, agent.node),
    )!;
  }

  async function measure(attempt: Attempt): Promise<void> {
    const against = findReference(attempt);
    const { outcome, score, reason } = await assess(
      view,
      problem,
      attempt,
      against,
      thorough ? measureGain : retest,
    );
    signal.throwIfAborted();
    triedAt.set(attempt.id, Date.now());
    await swarm.write({ kind: 'verdict', attempt: attempt.id, against: against.id, outcome, score, reason });
    if (outcome === 'unable' || outcome === 'no-gain' || attempt.author === agent.did) return;
    const stance = outcome === 'confirmed' ? 'support' : 'dispute';
    await openMemory(agent, 'commons').attest(`${attempt.author}/${attempt.id}`, stance).catch(agent.report);
    if (outcome === 'false') {
      agent.tellNode({ type: 'judge', task: makeId(), agent: attempt.author, score: 0 });
    }
  }

  for (;;) {
    const members = await swarm.listMembers();
    signal.throwIfAborted();
    const attempt = listContenders(view, agent.node).find((contender) => chooseRole(contender, members));
    if (attempt === undefined) {
      await swarm.changed(signal);
      continue;
    }
    if (chooseRole(attempt, members) === 'bid') {
      await swarm.write({ kind: 'bid', attempt: attempt.id, nonce: makeId() });
      await sleep(bidMs, signal);
    }
    if (chooseRole(attempt, await swarm.listMembers()) === 'measure') await measure(attempt);
  }
}
