/** Runs a workflow with `on`: waits for its schedule or an event, runs a round, and notifies a person. */

import { Cron } from 'croner';
import { openMemory } from '../../../client/graph/index.ts';
import { sleep } from '../../../client/internal.ts';
import { oneLine } from '../../../protocol/models/fence.ts';
import { cronRules } from '../../../protocol/queue/schedules.ts';
import type { Flow } from '../definition/flow-fields.ts';
import { fillIn, outputText } from '../definition/placeholders.ts';
import { runSteps } from '../run-steps.ts';
import { findDecision } from '../running/await-approval.ts';
import type { FlowJournal } from '../running/flow-journal.ts';
import { giveTask } from '../running/give-task.ts';
import { type FlowRun, markOfFacts, reasonOfStep } from '../running/run-context.ts';
import { orderGaps, runLoopRound } from './loop-round.ts';
import { beginDay, closeDay, type FlowStanding, noteNews } from './recurring-state.ts';

export interface StandingStore {
  readonly standing: FlowStanding | undefined;
  readonly journal: FlowJournal;
  /** Saves the state. With `isNewRound`, the journal is cleared too. */
  keep(standing: FlowStanding, isNewRound?: boolean): Promise<void>;
}

type Triggers = NonNullable<Flow['on']>;

/** `on.memory` and `on.queue` are polled: the node sends no event for a semantic query or for queue statistics. */
const lookMs = 2_000;
/** For longer waits, the run is returned to the queue so that no process holds it. */
const heldMsMax = 20_000;
/** Without a schedule, open gaps are retried after this long. */
const againMs = 60_000;
const memorySimilarityMin = 0.4;

/** Runs rounds until a long wait is due. Resolves with that wait in ms, or with `undefined` if the run is cancelled. */
export async function keepStanding(
  run: Omit<FlowRun, 'journal'>,
  flow: Flow,
  store: StandingStore,
): Promise<number | undefined> {
  const on = flow.on!;
  const calendar = new Intl.DateTimeFormat('sv', { timeZone: on.timezone });
  const standing: FlowStanding = structuredClone(store.standing) ?? {
    round: 0,
    marks: {},
    gaps: [],
    record: [],
    reports: [],
    news: [],
    newsCount: 0,
    untold: [],
    today: beginDay(calendar.format(Date.now())),
    nextAt: on.every !== undefined || (flow.loop && !on.cron) ? Date.now() : findNextTime(on),
  };
  for (const sinceDate = standing.today.date; ;) {
    if (standing.current !== undefined) {
      await runRound({ ...run, journal: store.journal }, flow, standing);
      await store.keep(standing);
    }
    if (run.cancelled.aborted) return undefined;
    const date = calendar.format(Date.now());
    const isNewDay = date > standing.today.date;
    if (isNewDay) closeDay(standing, date);
    const events = await listEvents(run, on, standing);
    if (events.length > 0 || isNewDay) {
      standing.round += 1;
      standing.current = { event: events.join('; '), isTelling: events.length === 0 };
      await store.keep(standing, events.length > 0);
      continue;
    }
    if (JSON.stringify(standing) !== JSON.stringify(store.standing)) await store.keep(standing);
    const restMs = (standing.nextAt ?? Infinity) - Date.now();
    if (restMs > heldMsMax && on.memory === undefined && on.queue === undefined) {
      return Math.min(restMs, findNextTime({ cron: '0 0 * * *', timezone: on.timezone })! - Date.now());
    }
    // Returning the run to the queue once a day resets its count of lost runners.
    if (standing.today.date !== sinceDate) return 0;
    await sleep(Math.max(1, Math.min(lookMs, restMs)), run.lost, run.onNotes);
  }
}

function findNextTime({ cron, timezone, every = Infinity }: Triggers): number | undefined {
  const next =
    cron === undefined
      ? undefined
      : new Cron(cron, { timezone, ...cronRules }).nextRun(new Date(Date.now()))?.getTime();
  const atMs = Math.min(next ?? Infinity, Date.now() + every);
  return Number.isFinite(atMs) ? atMs : undefined;
}

/** Describes the triggers since the last check. Several missed schedule times cause only one round. */
async function listEvents(
  { agent, notes }: Pick<FlowRun, 'agent' | 'notes'>,
  on: Triggers,
  standing: FlowStanding,
): Promise<readonly string[]> {
  const events: string[] = [];
  function see(what: string, mark: string, event: string, first = mark): void {
    if ((standing.marks[what] ?? first) !== mark) events.push(event);
    standing.marks[what] = mark;
  }
  if (Date.now() >= (standing.nextAt ?? Infinity)) {
    events.push(`it is ${new Date(Date.now()).toISOString()}`);
    standing.nextAt = findNextTime(on);
  }
  const wake = notes().find(({ about }) => about === 'wake');
  if (wake !== undefined) see('wake', `${wake.number}`, wake.text, '');
  if (on.queue !== undefined) {
    const { totals, waiting, dead } = await agent.queue(on.queue).stats();
    see(
      'queue',
      `${totals.added} ${dead}`,
      `the queue ${on.queue} has ${waiting} waiting and ${dead} dead tasks`,
    );
  }
  if (on.memory !== undefined) {
    const near = await openMemory(agent, 'commons').query({ text: on.memory, min: memorySimilarityMin });
    const known = near
      .toSorted((a, b) => b.at - a.at)
      .map(({ id, at, status, body }) => ({ id, at, status, text: body.text }));
    see(
      'memory',
      markOfFacts(known),
      `the memory changed; its latest claim: ${oneLine(known[0]?.text ?? 'none', 500)}`,
    );
  }
  for (const gap of standing.gaps) {
    const decision = gap.question && findDecision(gap.question, notes());
    if (decision === undefined) continue;
    if (decision.isApproved) gap.allowed.push(gap.question!.id);
    else gap.left = 'a person denied it';
    gap.question = undefined;
    noteNews(standing, decision.isApproved ? 'approved' : 'denied', gap.what);
    if (decision.isApproved) events.push('a person has answered');
  }
  return [...new Set(events)];
}

async function runRound(whole: FlowRun, flow: Flow, standing: FlowStanding): Promise<void> {
  const { today, round } = standing;
  const { event, isTelling } = standing.current!;
  const run = { ...whole, id: `${whole.id} round ${round}`, spentToday: today.spent };
  const own = { ...flow, values: new Map(flow.values).set('event', event.toWellFormed()) };
  if (!isTelling) {
    today.rounds += 1;
    if (flow.loop === undefined) {
      const { end, output, reason } = await runSteps(run, own);
      noteNews(standing, end, oneLine(reason ?? outputText(output), 500), end === 'failed');
    } else if (!(await runLoopRound(run, own, standing, whole.id))) today.quietRounds += 1;
    if (orderGaps(standing).length > 0) standing.nextAt ??= Date.now() + againMs;
  }
  const key = `tell/${round}`;
  await notifyPerson(run, own, standing, key);
  const { cost, tokens, tasks } = run.journal.spent(isTelling ? `${key}/` : '');
  today.spent = {
    cost: today.spent.cost + cost,
    tokens: today.spent.tokens + tokens,
    tasks: today.spent.tasks + tasks,
  };
  standing.current = undefined;
}

/** Sends the pending messages. Any that cannot be delivered are kept for the next round. */
async function notifyPerson(
  run: FlowRun,
  { tell, values: scope }: Flow,
  standing: FlowStanding,
  key: string,
): Promise<void> {
  try {
    if (tell !== undefined && standing.untold.length > 0) {
      await giveTask(
        {
          ...run,
          key,
          scope,
          terms: {},
          files: [],
          hasEffect: false,
          isStrict: true,
          signal: run.lost,
          isBeyondBudget: true,
        },
        {
          part: 'news',
          isTask: tell.who === undefined,
          who: fillIn(tell.who ?? tell.ask, scope),
          text: fillIn(tell.ask, scope),
          given: { news: standing.untold },
          read: (output) => output,
        },
      );
    }
    standing.untold = [];
  } catch (error) {
    noteNews(standing, 'could not tell', oneLine(reasonOfStep(error), 300));
  }
}
