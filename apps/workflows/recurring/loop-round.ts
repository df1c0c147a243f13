/**
 * One round of a `loop` workflow: observe, rank the gaps, assign them, observe again, and record which actions helped.
 */
import * as z from 'zod';
import { isErrorNamed } from '../../../protocol/errors.ts';
import { oneLine } from '../../../protocol/models/fence.ts';
import type { Flow, FlowStep } from '../definition/flow-fields.ts';
import { conditionHolds, readOutputData } from '../definition/placeholders.ts';
import { taskOfStep, undoOfStep } from '../definition/step-references.ts';
import { listSeats } from '../patterns/ask-step.ts';
import { performStep } from '../patterns/perform-step.ts';
import { undoStep } from '../run-steps.ts';
import { FlowJournal, type FlowQuestion } from '../running/flow-journal.ts';
import { giveTask, phraseTask } from '../running/give-task.ts';
import {
  allEnded,
  type FlowRun,
  markOfFacts,
  reasonOfStep,
  type StepRun,
  stepFailure,
} from '../running/run-context.ts';
import { type FlowStanding, type LoopGap, type LoopUndo, noteNews } from './recurring-state.ts';

const gapsForm = z.object({
  gaps: z.array(
    z.object({
      id: z.coerce.string().optional(),
      what: z.string(),
      do: z.string().nullish(),
      weight: z.coerce.number().min(0).max(10).catch(5),
    }),
  ),
});
/** Gaps kept per observer, by weight. */
const gapsMax = 50;
const recordsMax = 64;
const fading = 0.9;

/** Runs one round and updates `standing`. Returns true if there was work to do. `id` identifies the whole run. */
export async function runLoopRound(
  run: FlowRun,
  flow: Flow,
  standing: FlowStanding,
  id: string,
): Promise<boolean> {
  const loop = flow.loop!;
  const { journal } = run;
  const signal = AbortSignal.any([run.lost, run.cancelled]);
  const looking: StepRun = { ...run, key: 'look', terms: {}, hasEffect: false, scope: flow.values, signal };
  const seats = listSeats(looking, loop.who);
  let hasActed = false;

  function leave(gap: LoopGap, why: string): void {
    gap.left = oneLine(why, 300);
    noteNews(standing, 'needs a person', `${gap.what} (${gap.left})`, true);
  }

  /** Asks the observers for gaps. Returns the indices of the observers that answered. */
  async function look(part: string): Promise<readonly number[]> {
    const { text, given } = phraseTask(looking, loop.look);
    const actions = Object.fromEntries(flow.steps.map((step) => [step.name, taskOfStep(step)]));
    const seen = await allEnded(
      seats.map((sought, looker) =>
        giveTask(looking, {
          ...sought,
          text,
          part: `${part}.${looker}`,
          given: {
            ...given,
            actions,
            known: standing.gaps.filter((gap) => gap.looker === looker).map(({ id, what }) => ({ id, what })),
          },
          answer:
            'Only JSON: {"gaps":[{"id":"short name","what":"…","do":"one of the actions","weight":1 to 10}]}, with all gaps and chances that are there now. A known one keeps its id.',
          read: (output) => gapsForm.safeParse(readOutputData(output)).data?.gaps,
        }).catch(reasonOfStep),
      ),
    );
    for (const [looker, sighting] of seen.entries()) {
      if (typeof sighting !== 'string') {
        await compare(looker, sighting.value);
      } else if (!run.cancelled.aborted) {
        noteNews(
          standing,
          'could not look',
          oneLine(sighting, 300),
          standing.today.counts['could not look'] === undefined,
        );
      }
    }
    return seen.flatMap((sighting, looker) => (typeof sighting === 'string' ? [] : [looker]));
  }

  async function compare(looker: number, listed: z.infer<typeof gapsForm>['gaps']): Promise<void> {
    const now = new Map(
      listed
        .toSorted((a, b) => b.weight - a.weight)
        .map((finding) => [oneLine(finding.id ?? finding.what, 300).toWellFormed(), finding]),
    );
    for (const gap of standing.gaps.filter((loopGap) => loopGap.looker === looker)) {
      const isGone = !now.delete(gap.id);
      if (isGone) standing.gaps.splice(standing.gaps.indexOf(gap), 1);
      if (gap.unchecked === undefined) continue;
      const attempt = gap.unchecked.undo;
      learn(standing, gap, isGone);
      noteNews(standing, isGone ? 'fixed' : 'did not help', `${gap.what} (${gap.action})`);
      if (!isGone && attempt !== undefined) await undo(gap, attempt);
      if (!isGone && gap.tries >= loop.tries) leave(gap, `${gap.action} did not help; tries: ${gap.tries}`);
    }
    const capacity = gapsMax - standing.gaps.filter((gap) => gap.looker === looker).length;
    if (now.size > capacity) {
      noteNews(
        standing,
        'put off',
        `${now.size - capacity} gaps beyond the first ${gapsMax}`,
        standing.today.counts['put off'] === undefined,
      );
    }
    for (const [id, { what, do: action, weight }] of [...now].slice(0, capacity)) {
      standing.gaps.push({
        looker,
        id,
        what: oneLine(what, 500).toWellFormed(),
        action: oneLine(action ?? '', 40),
        weight,
        sinceRound: standing.round,
        tries: 0,
        allowed: [],
      });
    }
  }

  function prepareAttempt(gap: LoopGap, step: FlowStep, tries: number, event: unknown): StepRun {
    const key = `${step.name}/${markOfFacts(gap.looker, gap.id, gap.sinceRound, tries)}`;
    function allow(question: FlowQuestion): void {
      if (gap.allowed.includes(question.id)) return;
      gap.question = question;
      throw stepFailure('It waits for a person.');
    }
    const scope = new Map(flow.values).set('event', event).set('gap', gap.what).set('gap-id', gap.id);
    // The agent sees the gap's text even if the task omits it, so rules and approvers must see it too.
    const terms = { ...step, does: [...new Set([...(step.does ?? []), gap.what, gap.id])] };
    return {
      ...run,
      id,
      key,
      terms,
      hasEffect: true,
      isStrict: true,
      undo: undoOfStep(step),
      scope,
      signal,
      allow,
      shunned: listPoor(standing, step.name),
    };
  }

  /** Runs the `undo` of the last action taken for this gap. That action may have run in an earlier round. */
  async function undo(gap: LoopGap, { event, entries }: LoopUndo): Promise<void> {
    const step = flow.steps.find(({ name }) => name === gap.action)!;
    const own = prepareAttempt(gap, step, gap.tries - 1, event);
    await undoStep(own, step, new FlowJournal({ entries }));
    gap.question = undefined;
    const { problem } = journal.find('undone', own.key) ?? {};
    if (problem !== undefined) leave(gap, `${step.name} is NOT undone: ${problem}`);
  }

  async function act(gap: LoopGap): Promise<void> {
    const step = flow.steps.find(({ name }) => name === gap.action);
    if (step === undefined) return leave(gap, `the loop has no action "${gap.action}"`);
    const event = flow.values.get('event');
    const own = prepareAttempt(gap, step, gap.tries, event);
    const { key, scope } = own;
    for (const entry of gap.begun ?? []) {
      if (!journal.find(entry.type, entry.key)) journal.add(entry.type, entry.key, entry);
    }
    gap.begun = undefined;
    try {
      if (step.if?.some((condition) => !conditionHolds(condition, scope))) {
        return leave(gap, `the "if" of ${step.name} does not hold`);
      }
      await performStep(own, step);
    } catch (error) {
      const reason = reasonOfStep(error);
      const isRuled = isErrorNamed(error, 'against-the-rules');
      const isOutOfBudget = isRuled && error.facts.isBudget === true;
      if (run.cancelled.aborted) return;
      if (gap.question !== undefined || isOutOfBudget) {
        gap.begun = journal.entries.filter((entry) => entry.key.startsWith(`${key}/`));
      }
      if (gap.question !== undefined) {
        return noteNews(
          standing,
          'waits for a person',
          `${oneLine(gap.question.question, 2_000)} (ampmesh flow approve ${id} ${gap.question.id})`,
          true,
        );
      }
      if (isRuled && !isOutOfBudget) return leave(gap, reason);
      noteNews(standing, 'failed', `${gap.what} (${oneLine(reason, 300)})`);
      if (isOutOfBudget) return;
    }
    gap.tries += 1;
    gap.allowed = [];
    const entries = journal.entries.filter((entry) => entry.key.startsWith(`${key}/do.`));
    gap.unchecked = {
      by: journal.list('given', `${key}/`).map(({ to }) => to),
      ...(step.kind === 'ask' && step.undo !== undefined && { undo: { event, entries } }),
    };
    hasActed = true;
  }

  const lookers = await look('before');
  const due = orderGaps(standing)
    .filter(({ looker }) => lookers.includes(looker))
    .slice(0, loop.most);
  for (const gap of due) await act(gap);
  if (hasActed) await look('after');
  return due.length > 0 || lookers.length < seats.length;
}

/**
 * Orders gaps by weight times the action's success rate, alternating between observers so that none starves the others.
 */
export function orderGaps({ gaps, record }: FlowStanding): readonly LoopGap[] {
  const worthOf = ({ weight, action }: LoopGap) => weight * shareOf(record.find(([key]) => key === action));
  const open = gaps
    .filter((gap) => gap === gaps.find(({ what, action }) => what === gap.what && action === gap.action))
    .filter(({ left, question }) => left === undefined && question === undefined)
    .sort((a, b) => worthOf(b) - worthOf(a));
  const turnOf = (gap: LoopGap) => open.filter(({ looker }) => looker === gap.looker).indexOf(gap);
  return open.toSorted((a, b) => turnOf(a) - turnOf(b));
}

/** Estimates a success rate by Laplace's rule of succession. */
function shareOf([, good, all]: FlowStanding['record'][number] = ['', 0, 0]): number {
  return (good + 1) / (all + 2);
}

/** Agents that mostly did not help at this action, the worst last. */
function listPoor({ record }: FlowStanding, action: string): readonly string[] {
  const poor = record.filter((row) => row[0].startsWith(`${action} `) && shareOf(row) < 0.5);
  return poor.sort((a, b) => shareOf(b) - shareOf(a)).map(([key]) => key.split(' ')[1]!);
}

function learn(standing: FlowStanding, gap: LoopGap, hasHelped: boolean): void {
  for (const key of new Set([gap.action, ...gap.unchecked!.by.map((did) => `${gap.action} ${did}`)])) {
    const [, good = 0, all = 0] = standing.record.find(([recordKey]) => recordKey === key) ?? [];
    standing.record = standing.record.filter(([recordKey]) => recordKey !== key).slice(1 - recordsMax);
    standing.record.push([key, good * fading + Number(hasHelped), all * fading + 1]);
  }
  gap.unchecked = undefined;
}
