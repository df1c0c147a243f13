/** Whom a task goes to: found by meaning, and among those who fit by standing, so that a drifting agent is passed over. */
import type { Did } from '../../../protocol/brand.ts';
import { isDid } from '../../../protocol/did.ts';
import { oneLine } from '../../../protocol/fence.ts';
import type { Agent, FoundAgent } from '../../connection/index.ts';
import { restUnlessAborted, type StepRun, stepFailure } from './run-context.ts';

export interface SoughtWorker {
  /** What it can do, or its DID. */
  readonly who: string;
  readonly without?: readonly Did[] | undefined;
  /** One of several places that different agents must take. Who has taken it keeps it. */
  readonly seat?: { readonly name: string; readonly taken: Map<Did, string> } | undefined;
}

/** As for `getDone`. */
const similarityMin = 0.3;
/** Shares of the best similarity: below the first an agent is of another trade, from the second on it can stand in. Judgement. */
const [tradeShare, standInShare] = [0.6, 0.9];
const searchMs = 60_000;
const lookMs = 500;

/** The best first, each agent once. */
export async function findFitting(
  agent: Agent,
  who: string,
  without: readonly Did[] = [],
): Promise<readonly FoundAgent[]> {
  const [found] = await agent.discover([oneLine(who, 500).toWellFormed()], {
    limit: 40,
    similarityMin,
    without: [agent.did, ...without],
  });
  const weigh = ({ score, factors }: FoundAgent) => score * factors.similarity ** 4;
  const hits = nearBest(found?.hits ?? [], tradeShare).sort((a, b) => weigh(b) - weigh(a));
  return hits.filter((hit, at) => hits.findIndex((other) => other.agent === hit.agent) === at);
}

function nearBest(hits: readonly FoundAgent[], share: number): FoundAgent[] {
  const best = Math.max(...hits.map(({ factors }) => factors.similarity));
  return hits.filter(({ factors }) => factors.similarity >= share * best);
}

/** `shunned` go last, the last of them very last. @throws AmpError AMP-2602 when nobody comes. */
export async function findWorker(
  run: StepRun,
  key: string,
  { who, without, seat }: SoughtWorker,
  shunned: readonly string[],
) {
  const { agent } = run;
  const untilMs = Date.now() + (run.terms.timeout ?? searchMs);

  async function choose(): Promise<{ readonly did: Did; readonly can: readonly string[] } | undefined> {
    if (isDid(who)) return without?.includes(who) ? undefined : { did: who, can: [] };
    const free = (await findFitting(agent, who, without)).filter(
      (hit) => (seat?.taken.get(hit.agent) ?? seat?.name) === seat?.name,
    );
    const first = free.find((hit) => seat?.taken.has(hit.agent)) ?? free[0];
    if (first === undefined) return undefined;
    const hit = [first, ...nearBest(free, standInShare)].sort(
      (a, b) => shunned.lastIndexOf(a.agent) - shunned.lastIndexOf(b.agent),
    )[0]!;
    seat?.taken.set(hit.agent, seat.name);
    return { did: hit.agent, can: [hit.record.text] };
  }

  for (let look = 0; ; look++) {
    const chosen = agent.isUp ? await choose() : undefined;
    const [listed] = chosen === undefined ? [] : await agent.listAgents([chosen.did]);
    // Of an agent that is away nobody knows what it can do, and so which rules guard it.
    if (chosen !== undefined && (chosen.can.length > 0 || listed?.isOnline === true))
      return {
        did: chosen.did,
        name: listed?.name ?? chosen.did.slice(-8),
        can: [...chosen.can, ...(listed?.capabilities ?? [])],
      };
    const whom = `${seat?.taken.size || without?.length ? 'further ' : ''}agent for "${oneLine(who, 100)}"`;
    if (Date.now() >= untilMs)
      throw stepFailure(
        `No ${whom} was found. Start one, or say "who" in the words of one that \`ampmesh agents\` lists.`,
      );
    if (look === 2) {
      run.journal.say(
        key,
        `finds no ${whom}, and waits up to ${Math.round((untilMs - Date.now()) / 1_000)} s`,
      );
      // Suppliers start agents for what is called out.
      if (!isDid(who)) await agent.broadcast(oneLine(who, 200).toWellFormed());
    }
    await restUnlessAborted(lookMs, run.signal);
  }
}
