/** Reads the history of a call with a key, as the entries and steps that a workflow run has. */

import * as z from 'zod';
import type { Agent } from '../../client/connection/index.ts';
import { describeTaskState, QueueLink } from '../../client/internal.ts';
import type { QueueInit } from '../../client/queue/index.ts';
import { readPastId, type StepNote } from '../../protocol/calls/index.ts';
import { nameApprover } from '../../protocol/decisions/index.ts';
import { isErrorNamed } from '../../protocol/errors.ts';
import { fieldsOf } from '../../protocol/fields-of.ts';
import { parseJsonObject } from '../../protocol/json.ts';
import { isStateQueue } from '../../protocol/queue/requests.ts';
import type { CallShown, QueueStats, StepShown, TaskRecord } from '../../protocol/queue/task-record.ts';
import { outputText } from './definition/placeholders.ts';
import type { StepReport } from './flow-report.ts';
import type { FlowEntry } from './running/flow-journal.ts';

export interface CallStep extends Pick<StepReport, 'name' | 'state' | 'by' | 'reason'> {
  /** The method of `self`. */
  readonly kind: string;
  readonly text: string;
  readonly version: string | undefined;
}

export interface CallHistory extends CallShown {
  readonly label: string;
  readonly state: string;
  /** The versions of the code that took the call's steps and ended the call. */
  readonly versions: readonly string[];
  readonly steps: readonly CallStep[];
  readonly entries: readonly FlowEntry[];
  readonly warnings: readonly string[];
  readonly mayRetry: boolean;
}

type Noted = StepShown & { readonly note: StepNote };

const partsForm = z.object({
  result: z.object({ workers: z.record(z.string(), z.string()), results: z.record(z.string(), z.unknown()) }),
});

/** The queue does not have the call, is closed to the viewer, or takes no such text as an id. */
const isAbsent = (error: unknown) => isErrorNamed(error, 'no-such-task', 'no-right', 'schema');

export const describeCall = ({ skill, task }: CallShown) => `${skill} for ${task.key}`;

export async function listStateQueues(agent: Agent, init: QueueInit): Promise<readonly string[]> {
  const all = await Array.fromAsync(new QueueLink(agent, undefined, init).page<QueueStats>('stats', {}));
  return all.map(({ queue }) => queue).filter(isStateQueue);
}

/** The calls that wait, and the latest that have failed or taken steps. */
export async function listRecentCalls(link: QueueLink): Promise<readonly CallShown[]> {
  return (await readItems(link, undefined)) as CallShown[];
}

/** Returns `undefined` if the queue has no such call for this viewer. */
export async function readCallHistory(link: QueueLink, id: string): Promise<CallHistory | undefined> {
  const [call, ...records] = (await readItems(link, id)) as [CallShown?, ...StepShown[]];
  if (call === undefined) return undefined;

  const { task, version } = call;
  const noted = records
    .filter((record): record is Noted => record?.note !== undefined)
    .sort((a, b) => a.note.order - b.note.order);
  const steps = listSteps(noted, task);
  const warnings = noted.flatMap(({ note }) =>
    note.kind === 'warning' && note.name && !isUndoneSince(note.name, steps) ? `It ${note.name}.` : [],
  );
  if (hasFailed(task) && steps.some(({ kind, state }) => kind === 'approval' && state === 'done')) {
    warnings.push('A retry keeps the answers to its approvals. To ask again, make a new call.');
  }
  if (steps.some(({ state }) => state === 'not undone')) {
    warnings.push('A retry runs the call forward. To abandon the call, reverse the remaining steps by hand.');
  }
  if (!call.hasDetails) {
    warnings.push('Only the state’s owner and operators see the names and results of its steps.');
  }
  if (task.isRetained && !task.isArchived) {
    warnings.push('Its history has expired.');
  } else if (noted.length === 0 && task.progress !== undefined) {
    warnings.push('It has records without a history, such as those of release 0.7.0.');
  }

  return {
    ...call,
    label: describeCall(call),
    state: describeTaskState(task),
    versions: [
      ...new Set([...noted.map(({ note }) => note.version), version].flatMap((noted) => noted ?? [])),
    ],
    steps,
    entries: noted.flatMap(toEntry),
    warnings,
    mayRetry: hasFailed(task) || task.wait?.problem !== undefined,
  };
}

async function readItems(link: QueueLink, id: string | undefined): Promise<unknown[]> {
  try {
    return await Array.fromAsync(link.page('history', { id }));
  } catch (error) {
    if (isAbsent(error)) return [];
    throw error;
  }
}

const hasFailed = ({ state, failure }: TaskRecord) =>
  state === 'dead' || state === 'cancelled' || failure !== undefined;

/** A later try may have reversed the step. Its warning would then invite a second, manual undo. */
function isUndoneSince(warning: string, steps: readonly CallStep[]): boolean {
  const named = steps.filter(({ name }) => warning.startsWith(`did not undo the step "${name}"`));
  return named.length > 0 && named.every(({ state }) => state === 'undone');
}

function listSteps(noted: readonly Noted[], task: TaskRecord): CallStep[] {
  const undos = new Map(
    noted.flatMap(({ note }) => (note.undoes && !note.begins ? [[note.undoes, note] as const] : [])),
  );
  // An outcome replaces the start of its step, and keeps its place.
  const steps = new Map<string, CallStep>();

  for (const record of noted) {
    const { kind, name, begins, error, hasUndo, by, version } = record.note;
    if (kind === 'warning' || kind === 'undo') continue;

    const past = readPastId(record.step);
    const id = begins ?? past?.id ?? record.step;
    const undo = undos.get(id);

    function findState(): CallStep['state'] {
      if (undo !== undefined) return undo.error === undefined ? 'undone' : 'not undone';
      if (error !== undefined) return 'failed';
      if (hasUndo && hasFailed(task)) return 'not undone';
      if (begins === undefined) return 'done';
      return task.endedAt === undefined && past === undefined ? 'waiting' : 'stopped';
    }

    const reason = (undo?.error ?? error) || undefined;
    steps.set(`${past?.retry} ${id}`, {
      kind,
      name: name || kind,
      state: findState(),
      by: [by],
      version,
      reason,
      text: describeResult(record),
    });
  }
  return [...steps.values()];
}

function toEntry(record: Noted): FlowEntry | [] {
  const { kind, name, at, begins, error } = record.note;
  const head = { key: name || kind, at };
  if (kind === 'warning') return { key: kind, at, type: 'said', text: name };
  if (begins !== undefined) return [];
  if (kind === 'undo') return { ...head, type: 'undone', problem: error };
  if (error !== undefined) return { ...head, type: 'step', state: 'failed', reason: error };

  const { verdict, option, reason, by = '', approver } = fieldsOf(readResult(record)) as StoredAnswer;
  if (kind !== 'approval' || verdict === undefined) {
    return { ...head, type: 'step', state: 'done', output: describeResult(record) };
  }
  const who = approver ? { by, name: nameApprover({ by, approver }) } : { by };
  return {
    ...head,
    type: 'decided',
    isApproved: verdict === 'approve',
    text: option ?? reason ?? '',
    ...who,
  };
}

/** A long result is cut, and then stays a text. */
function readResult({ text = '{}' }: Noted): unknown {
  const parsed = parseJsonObject(text);
  return parsed.ok ? parsed.value.value : text.replace(/^\{"value":/, '');
}

function describeResult(record: Noted): string {
  const { kind, summary } = record.note;
  const parts = kind === 'formCoalition' ? partsForm.safeParse(readResult(record)).data?.result : undefined;
  if (parts !== undefined) {
    return Object.entries(parts.workers)
      .map(([key, worker]) => `${key}: ${worker}: ${outputText(parts.results[key] ?? '')}`)
      .join('; ');
  }

  const value = summary ?? readResult(record) ?? '';
  if (typeof value !== 'object' || kind === 'step') return outputText(value);

  const fields = Object(value);
  if (kind === 'call' || kind === 'submit') {
    return [fields.name, outputText(fields.value ?? '')].filter(Boolean).join(': ');
  }
  if (kind !== 'approval') return outputText(fields.result ?? '');

  const by = nameApprover(fields);
  const verdict = `${fields.verdict === 'approve' ? 'approved' : 'denied'}${by && ` by ${by}`}`;
  return [verdict, fields.option, fields.reason].filter(Boolean).join(': ');
}

/** A person's answer, as the step of an approval stores it. */
type StoredAnswer = Partial<Parameters<typeof nameApprover>[0]> & {
  readonly verdict?: string;
  readonly option?: string;
  readonly reason?: string;
};
