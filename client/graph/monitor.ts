/**
 * A loop that watches a space's knowledge graph, picks the changes relevant to this agent, and contributes what no one
 * has claimed or announced yet. Relevance is similarity to the agent's capabilities and to an open need. A cool-down
 * and a budget limit how much one agent contributes.
 */
import { createAttention, scoreRelevance, type TextSimilarity } from '../../protocol/attention/index.ts';
import type { Did } from '../../protocol/brand.ts';
import { compareText } from '../../protocol/bytes.ts';
import type { Memory } from './memory.ts';
import type { Claim, Known } from './memory-types.ts';

export interface MemoryContribution {
  readonly claim: Claim;
  /** The claim's relation to the changed entity or another one, such as `answers`, `meets` or `supports`. */
  readonly relation?: { readonly kind: string; readonly to: string };
}

/** The work that an agent proposes to do in response to a change in the graph. */
export interface Plan {
  /**
   * Describes the planned contribution. The summary is announced before the work, and compared with other agents'
   * claims and announcements.
   */
  readonly summary: string;
  work(): Promise<readonly MemoryContribution[]>;
}

export interface MonitorComponents {
  readonly memory: Pick<Memory, 'subscribe' | 'query' | 'open' | 'claim' | 'relate' | 'retract'>;
  readonly self: Did;
  /** The semantic similarity of two texts, 0 to 1. */
  readonly similarity: TextSimilarity;
  /** Returns the plan for a change, or `undefined` to ignore it. */
  readonly plan: (change: Known) => Plan | undefined | Promise<Plan | undefined>;
  readonly onProblem: (error: unknown) => void;
}

export interface MonitorInit {
  /** Descriptions of the agent's capabilities. */
  readonly capabilities: readonly string[];
  /** Less relevant changes are left alone, 0 to 1. @default 0.3 */
  readonly relevanceMin?: number;
  /** A claim or an announced intention this near to the plan makes it redundant, 0 to 1. @default 0.85 */
  readonly redundantAbove?: number;
  /** The pause after each contribution, in ms. @default 2,000 */
  readonly coolDownMs?: number;
  /** Contributions in the whole life of the loop. @default 100 */
  readonly budget?: number;
  /** How long to wait for other agents' announcements of the same work, in ms. @default 500 */
  readonly settleMs?: number;
  /** Changes kept at most; less relevant ones fall out. @default 128 */
  readonly capacity?: number;
}

/** Counts of received changes by outcome. */
export interface MonitorCounts {
  readonly heard: number;
  readonly irrelevant: number;
  /** The number of relevant changes for which the agent had no plan. */
  readonly unplanned: number;
  /** Already claimed or announced by another agent. */
  readonly redundant: number;
  /** Announced by this agent, but abandoned because another announced it earlier. */
  readonly yielded: number;
  readonly contributed: number;
  /** The number of changes dropped from a full inbox. */
  readonly crowdedOut: number;
}

export interface Monitor {
  readonly counts: MonitorCounts;
  stop(): void;
}

type Counts = { -readonly [Name in keyof MonitorCounts]: number };

const saidTypes = ['fact', 'hypothesis', 'solution', 'message'];

export function monitorMemory(components: MonitorComponents, init: MonitorInit): Monitor {
  const { memory, self, similarity, plan, onProblem } = components;
  const redundantAbove = init.redundantAbove ?? 0.85;
  const coolDownMs = init.coolDownMs ?? 2_000;
  const settleMs = init.settleMs ?? 500;
  const inbox = createAttention({
    relevanceMin: init.relevanceMin ?? 0.3,
    ...(init.capacity === undefined ? {} : { capacity: init.capacity }),
  });
  const latest = new Map<string, Known>();
  const counts: Counts = {
    heard: 0,
    irrelevant: 0,
    unplanned: 0,
    redundant: 0,
    yielded: 0,
    contributed: 0,
    crowdedOut: 0,
  };
  let budget = init.budget ?? 100;
  let restUntilMs = 0;
  let timer: ReturnType<typeof setTimeout> | undefined;
  let isBusy = false;
  let isStopped = false;
  /** Changes are evaluated in order of arrival. */
  let lastHeard: Promise<void> = Promise.resolve();

  const endSubscription = memory.subscribe({}, ({ entity }) => {
    const isOver = entity === undefined || entity.status === 'retracted' || entity.status === 'closed';
    if (isStopped || isOver || entity.author === self || entity.body.type === 'intention') return;
    lastHeard = lastHeard.then(() => weigh(entity)).catch(onProblem);
  });

  async function weigh(entity: Known): Promise<void> {
    counts.heard += 1;
    const needs = (await memory.open()).map((claim) => claim.body.capability ?? claim.body.text);
    const text = entity.body.capability ?? entity.body.text;
    const { capabilities } = init;
    const relevance = Math.max(
      ...['', ...needs].map((goal) => scoreRelevance(text, { goal, capabilities }, similarity)),
    );
    for (const effect of inbox.step({ type: 'noticed', id: entity.id, relevance, atMs: Date.now() })) {
      if (effect.type !== 'drop') continue;
      latest.delete(effect.id);
      if (effect.reason === 'irrelevant') counts.irrelevant += 1;
      else counts.crowdedOut += 1;
      if (effect.id === entity.id) return;
    }
    latest.set(entity.id, entity);
    pump();
  }

  function pump(): void {
    if (isStopped || isBusy || budget <= 0) return;
    const waitMs = restUntilMs - Date.now();
    if (waitMs > 0) {
      timer ??= setTimeout(() => {
        timer = undefined;
        pump();
      }, waitMs);
      return;
    }
    const [effect] = inbox.step({ type: 'wanted', count: 1, atMs: Date.now() });
    const change = effect?.type === 'attend' ? latest.get(effect.ids[0]!) : undefined;
    if (change === undefined) return;
    latest.delete(change.id);
    isBusy = true;
    attend(change)
      .catch(onProblem)
      .finally(() => {
        isBusy = false;
        pump();
      });
  }

  async function attend(change: Known): Promise<void> {
    const made = await plan(change);
    if (made === undefined) {
      counts.unplanned += 1;
      return;
    }
    const { summary } = made;
    if ((await findSame(summary, change)).length > 0) {
      counts.redundant += 1;
      return;
    }
    const intention = await memory.claim({ type: 'intention', text: summary });
    try {
      await new Promise((resolve) => setTimeout(resolve, settleMs));
      if (isStopped || (await isForestalled(intention, summary, change))) {
        counts.yielded += 1;
        return;
      }
      await contribute(await made.work());
    } finally {
      await memory.retract(intention, 'done');
    }
  }

  /** Finds other agents' claims and announcements that are equivalent to this text. */
  async function findSame(text: string, change: Known): Promise<readonly Known[]> {
    const found = await memory.query({ text, min: redundantAbove, types: [...saidTypes, 'intention'] });
    return found.filter(
      (claim) => claim.id !== change.id && claim.author !== self && claim.status !== 'retracted',
    );
  }

  /** Whether another agent has since made the claim, or announced it earlier in the order that all members share. */
  async function isForestalled(intention: string, text: string, change: Known): Promise<boolean> {
    const [own] = await memory.query({ ids: [intention] });
    return (await findSame(text, change)).some((claim) => {
      if (claim.body.type !== 'intention' || own === undefined) return true;
      // The earlier intention wins, and the author breaks a tie.
      return claim.at < own.at || (claim.at === own.at && compareText(claim.author, own.author) < 0);
    });
  }

  async function contribute(contributions: readonly MemoryContribution[]): Promise<void> {
    for (const { claim, relation } of contributions.slice(0, budget)) {
      budget -= 1;
      const entity = await memory.claim(claim);
      if (relation !== undefined) await memory.relate(relation.kind, entity, relation.to);
      counts.contributed += 1;
    }
    restUntilMs = Date.now() + coolDownMs;
  }

  return {
    counts,
    stop() {
      isStopped = true;
      clearTimeout(timer);
      endSubscription();
    },
  };
}
