/**
 * A coalition whose parts are descriptions of skills. All its winners share a space.
 * @see Shehory and Kraus, Methods for task allocation via agent coalition formation, 1998
 */

import type { Did, MessageId } from '../../../protocol/brand.ts';
import {
  type Ceiling,
  fitsCeiling,
  mapAmount,
  nothing,
  sumAmounts,
} from '../../../protocol/budget/amount.ts';
import { toScopeTerms } from '../../../protocol/calls/index.ts';
import { concludeTeam, teamSkillsMax, type WorkItem } from '../../../protocol/coalition/index.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { type Agent, type AgentStore, makeId, Replies } from '../../connection/index.ts';
import type {
  Coalition,
  CoalitionEnd,
  CoalitionInit,
  InnerCoalitionInit,
  ItemResult,
  Work,
} from '../../patterns/index.ts';
import { openWorkScope, readWorkScope, type WorkScope } from '../../scope/index.ts';
import { followSpace } from '../../space/index.ts';
import { type HiredItem, type HireEvent, hire } from './hire.ts';

export type ResumeInit = Pick<CoalitionInit, 'judge' | 'onEvent'> & { readonly store: AgentStore };

interface SavedCall
  extends Pick<CoalitionInit, 'goal' | 'content' | 'to' | 'minConfidence' | 'bidMs' | 'policy'> {
  readonly coalition: MessageId;
  readonly items: readonly WorkItem[];
  readonly budget: Ceiling;
  readonly leaseMs: number;
  readonly itemMs: number;
  readonly endsAt: number;
}

/** How far the items have come, in their order. */
interface SavedProgress {
  readonly items?: readonly {
    readonly fencing: number;
    readonly holder?: Did | undefined;
    readonly accepted?: { readonly fencing: number } | null;
  }[];
}

const callBucket = 'coalition-call';
const progressBucket = 'coalition-asker';
/** By coalition, task and fencing number. */
const resultBucket = 'coalition-result';

/**
 * Calls for bids on each skill, and gives each to its best bidder. `ended` has the outcome, which is `void` if no work began.
 * @throws AmpError AMP-1811 for an invalid list of skills.
 */
export async function formCoalition(agent: Agent, init: CoalitionInit): Promise<Coalition> {
  return startCoalition(agent, init, readWorkScope());
}

/** Implements `work.form`. The team is nested work, so it ends with its task and is charged to that task. */
export function formInside(agent: Agent, work: Work, init: InnerCoalitionInit): Promise<CoalitionEnd> {
  if (
    !fitsCeiling(
      mapAmount((kind) => init.budget?.[kind] ?? 0),
      work.left(),
    )
  ) {
    throw new AmpError('AMP-1810', 'The nested team would exceed the budget.', { left: work.left() });
  }

  const { signal, deadlineAt, mail } = work;
  const own = { signal, deadlineAt, traceparent: mail?.facts.trace, terms: mail && toScopeTerms(mail.terms) };
  return startCoalition(agent, init, readWorkScope() ?? openWorkScope(own)).ended;
}

/** After a restart: calls again for the unfinished items of every coalition in the store, under their task ids. */
export async function resumeCoalitions(agent: Agent, init: ResumeInit): Promise<readonly Coalition[]> {
  const calls = init.store.keys(callBucket).map((key) => JSON.parse(init.store.load(callBucket, key)!));
  return calls.map((call: SavedCall) => runCoalition(agent, call, init, undefined, true));
}

function startCoalition(agent: Agent, init: CoalitionInit, scope: WorkScope | undefined): Coalition {
  const { skills, store, judge: _judge, onEvent: _onEvent, endMs = 300_000, ...terms } = init;
  if (skills.length === 0 || skills.length > teamSkillsMax) {
    throw new AmpError(
      'AMP-1811',
      `A coalition has 1 to ${teamSkillsMax} parts or skills, not ${skills.length}.`,
    );
  }

  const items = skills.map((skill) => ({
    task: makeId(),
    ...(typeof skill === 'string' ? { skill: skill } : skill),
  }));
  const defaults = { budget: {}, leaseMs: 5_000, itemMs: 60_000 };
  const call = { ...defaults, ...terms, coalition: makeId(), items, endsAt: Date.now() + endMs };
  store?.save(callBucket, call.coalition, JSON.stringify(call));
  return runCoalition(agent, call, init, scope, false);
}

function runCoalition(
  agent: Agent,
  saved: SavedCall,
  { store, judge, onEvent }: Pick<CoalitionInit, 'store' | 'judge' | 'onEvent'>,
  scope: WorkScope | undefined,
  isResumed: boolean,
): Coalition {
  const { coalition: id, goal, budget: ceiling, leaseMs, minConfidence = 0 } = saved;
  const startedAt = Date.now();
  const dissolved = new AbortController();
  const members = new Set<Did>();
  const qualities = new Map<MessageId, number | undefined>();
  const accepted = new Map<MessageId, ItemResult>();
  const keyOfResult = (task: string, fencing: number) => `${id}/${task}/${fencing}`;
  const space = followSpace(agent, id);
  let isStopped = false;

  const progress = JSON.parse(store?.load(progressBucket, id) ?? '{}') as SavedProgress;
  const items = saved.items.map(({ task, skill, content = goal }, at): HiredItem => {
    const earlier = progress.items?.[at];
    const stored =
      earlier?.accepted && store?.load(resultBucket, keyOfResult(task, earlier.accepted.fencing));
    const result = stored ? (JSON.parse(stored) as ItemResult) : undefined;
    if (result !== undefined) accepted.set(task, result);
    return {
      task,
      skills: [skill],
      content,
      fencing: earlier?.fencing ?? 0,
      spent: result?.spent ?? nothing,
      rivals: new Set(),
      holder: earlier?.holder,
    };
  });

  function note(event: HireEvent): void {
    if (event.kind === 'bid') onEvent?.({ kind: 'bid', from: event.from });
    if (event.kind === 'awarded') {
      const { task, skills, fencing } = event.item;
      members.add(event.worker);
      save();
      onEvent?.({ kind: 'awarded', task, skill: skills[0]!, agent: event.worker, fencing });
    }
    if (!('result' in event)) return;

    const { task, skill, from, fencing } = event.result;
    if (event.kind === 'accepted') {
      accepted.set(task, event.result);
      qualities.set(task, event.quality);
      store?.save(resultBucket, keyOfResult(task, fencing), JSON.stringify(event.result));
      save();
    }
    onEvent?.({ kind: event.kind, skill, agent: from, fencing });
  }

  function save(): void {
    const rows = items.map(({ task, fencing, holder }) => ({
      fencing,
      holder,
      accepted: accepted.has(task) ? { fencing } : null,
    }));
    store?.save(progressBucket, id, JSON.stringify({ items: rows } satisfies SavedProgress));
  }

  const conclude = (reason: string, counted: readonly Did[]) =>
    concludeTeam({
      mesh: agent.mesh,
      coalition: id,
      asker: agent.did,
      goal,
      members: [...new Set([...counted, ...accepted.values().map(({ from }) => from)])],
      items: items.map(({ task, skills, fencing }) => {
        const result = accepted.get(task);
        const done = result && { agent: result.from, fencing, quality: qualities.get(task) ?? null };
        return {
          task,
          skill: skills[0]!,
          fencing,
          shortfall: result?.reason ?? null,
          accepted: done ?? null,
        };
      }),
      spent: sumAmounts(items.map(({ spent }) => spent)),
      isStarted: items.some(({ fencing }) => fencing > 0),
      reason,
      startedAt,
      atMs: Date.now(),
    });

  async function run(): Promise<CoalitionEnd> {
    const content = saved.content ?? goal;
    const end = await hire(agent, {
      ...saved,
      id,
      to: saved.to,
      bidMs: saved.bidMs ?? 2_000,
      call: { content, ceiling, leaseMs, minConfidence, team: items.length, criteria: { rule: 'quality' } },
      items: items.filter(({ task }) => !accepted.has(task)),
      itemCount: items.length,
      signal: dissolved.signal,
      conclude: (reason, counted) => (isStopped ? undefined : conclude(reason, counted)),
      onEvent: note,
      isResumed,
      isStored: store !== undefined,
      scope,
      judge,
    }).finally(() => space.forget());
    if (isStopped) return new Promise(() => undefined);

    for (const bucket of [callBucket, progressBucket]) store?.save(bucket, id, null);
    for (const key of store?.keys(resultBucket) ?? []) {
      if (key.startsWith(`${id}/`)) store?.save(resultBucket, key, null);
    }

    const outcome = end.outcome ?? conclude('done', []);
    const results = new Map(
      items.flatMap(({ task }) => accepted.get(task) ?? []).map((result) => [result.skill, result]),
    );
    onEvent?.({ kind: 'ended', outcome });
    return { outcome, results, missing: await new Replies(agent, end.missing).listMissing() };
  }

  const ended = run();
  // The error goes to any caller that awaits `ended`, so it must not count as unhandled here.
  void Promise.allSettled([ended]);
  return {
    id,
    space,
    ended,
    members: () => [...members],
    dissolve: () => dissolved.abort(),
    stop() {
      isStopped = true;
      dissolved.abort();
    },
  };
}
