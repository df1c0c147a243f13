/**
 * Includes plain agents, which know only offers, `award` and `result`, in a job. The requester sends such an agent its
 * part as a task and posts the result under the agent's name, where it is reviewed like any other.
 */

import { type Agent, watchLiveness } from '../../../../client/connection/index.ts';
import {
  makeId,
  notItsDomain,
  onceGone,
  readRequesterIdentity,
  sendAward,
  waitFor,
} from '../../../../client/internal.ts';
import type { Space } from '../../../../client/space/index.ts';
import type { TaskResult } from '../../../../client/work/index.ts';
import type { Did } from '../../../../protocol/brand.ts';
import type { Amount } from '../../../../protocol/budget/amount.ts';
import type { Spending } from '../../../../protocol/budget/spending.ts';
import { utf8 } from '../../../../protocol/bytes.ts';
import type { ListenerAddress } from '../../../../protocol/calls/index.ts';
import { AmpError, isErrorNamed } from '../../../../protocol/errors.ts';
import { type JobMessage, jobMessage } from '../../../../protocol/job/messages.ts';
import type { JobOffer } from '../../../../protocol/job/offer.ts';
import { listCurrent } from '../../../../protocol/job/roles.ts';
import type { FileReference } from '../../../../protocol/messages.ts';
import { toAmount, toBudget, toSpending } from '../../../../protocol/work/index.ts';
import { createHeartbeat } from '../member/heartbeat.ts';
import { errorTextOf } from '../retry.ts';
import type { AskInit, JobResult } from './ask-types.ts';

export interface HireInit extends Pick<AskInit, 'baseCommit' | 'conversation' | 'terms'> {
  readonly query: string;
  readonly files: readonly FileReference[];
  /** `context.known` of the job. */
  readonly known?: unknown;
  readonly deadlineAtMs: number;
  /** The remainder of the job's budget. */
  readonly budget: Spending | undefined;
  readonly onSpent: (spent: Spending) => void;
  readonly signal: AbortSignal;
  /** The requester, if it takes the questions of a skill. */
  readonly listener: ListenerAddress | undefined;
  /** Adds the agent's part to the job's goal. It is called before the task is sent. */
  readonly addPart: (part: { readonly id: string; readonly text: string }) => Promise<void>;
  readonly onProblem: (problem: unknown) => void;
}

/** How long an agent that has not declared `taskOnly` has to accept the invitation. */
const acceptMs = 1_000;
/** How long to wait for an offline agent. A restarted program is back within this time. */
const awayMsMax = 30_000;
const nameLengthMax = 64;

/** Whether the offer is from a plain agent, which names no parts and does not take part in spaces. */
export function isPlain(offer: JobOffer): boolean {
  return offer.isPlain === true;
}

/**
 * Sends an invited plain agent its part as a task, unless it accepts the invitation and so takes part in the space
 * itself. Resolves once the part is delivered or given up.
 */
export async function hire(agent: Agent, space: Space, offer: JobOffer, init: HireInit): Promise<void> {
  const isMember = () => space.members().includes(offer.agent);
  if (offer.isTaskOnly !== true && !isMember()) {
    await waitFor({ timeoutMs: acceptMs }, (resolve) => [space.onChange(() => isMember() && resolve())]);
  }
  if (init.signal.aborted || isMember()) return;
  const part = { id: offer.name.slice(0, nameLengthMax), text: (offer.offer || offer.name).slice(0, 1_000) };
  await init.addPart(part);
  const speaksFor = { ext: { for: { agent: offer.agent, name: offer.name } } } as const;
  const heartbeat = createHeartbeat({
    announce: (about, forMs) => postNote({ intention: { about: [...about], forMs } }),
    onProblem: init.onProblem,
  });
  async function postNote(content: JobMessage, ext = {}): Promise<void> {
    const task = space.view().goalId;
    if (task === undefined || init.signal.aborted) return;
    await space.post({ ...jobMessage(task, content), ...ext });
  }
  function giveUp(reason: string, budget = false): Promise<void> {
    return postNote(
      { gaveUp: { about: [part.id], reason: reason.slice(0, 500), ...(budget && { budget }) } },
      speaksFor,
    );
  }
  const end = heartbeat.begin(() => [part.id]);
  try {
    const onNotice = (doing: string) => void postNote({ doing }, speaksFor).catch(init.onProblem);
    const {
      content,
      attachments = [],
      confidence,
      bill,
      isOverBudget,
    } = await workOff(agent, offer, init, onNotice);
    init.onSpent(readBill(bill));
    if (isOverBudget === true) return await giveUp('used up the budget before it had finished', true);
    const posted = await space.post({
      type: 'proposal',
      content,
      meets: [part.id],
      attachments: [...attachments],
      ...(confidence === undefined ? {} : { confidence }),
      ext: { ...speaksFor.ext, ...(offer.isPure === true && { cacheable: true }) },
    });
    untilChangeWanted(space, posted, init.signal, () => giveUp('does not revise what it made'));
  } catch (error) {
    if (error instanceof AmpError && error.facts.spent) init.onSpent(readBill(toAmount(error.facts.spent)));
    // The agent's own words, without the advice that is meant for programs.
    const reason = isErrorNamed(error, 'task-not-done') ? error.facts.reason : undefined;
    if (reason === notItsDomain) {
      await giveUp(notItsDomain);
    } else if (!init.signal.aborted) {
      await giveUp(typeof reason === 'string' ? `failed: ${reason}` : errorTextOf(error));
    }
  } finally {
    end();
    heartbeat.stop();
  }
}

/** A worker that states nothing has no entry in the job's spending. */
function readBill(bill: Amount | undefined): Spending {
  const isStated = bill !== undefined && (bill.calls !== undefined || bill.tokens + bill.moneyMicros > 0);
  return isStated ? toSpending(bill) : {};
}

export function isDeclined({ reason }: JobResult['unmet'][number]): boolean {
  return reason?.endsWith(notItsDomain) === true;
}

/** Removes the unmet parts of agents that declined as out of scope, if other agents have answered. */
export function withoutDeclined<Over extends Pick<JobResult, 'end' | 'unmet' | 'openConcerns'>>(
  result: Over,
  space: Space,
): Over {
  if (listCurrent(space.view()).length === 0 || !result.unmet.some(isDeclined)) return result;
  const unmet = result.unmet.filter((part) => !isDeclined(part));
  const isWhole = result.end === 'incomplete' && unmet.length + result.openConcerns.length === 0;
  return { ...result, unmet, end: isWhole ? 'complete' : result.end };
}

/**
 * Calls `then` when a reviewer requests a change. A plain agent cannot revise, so the reviewer must not be kept
 * waiting.
 */
function untilChangeWanted(
  space: Space,
  contribution: string,
  signal: AbortSignal,
  then: () => Promise<void>,
): void {
  const stop = space.onChange(look);
  function look(): void {
    const made = space.view().contributions.find((candidate) => candidate.id === contribution);
    if (made === undefined || made.changeWantedBy.length === 0) return;
    stop();
    // Ignore a failure, because the job may have ended meanwhile.
    then().catch(() => undefined);
  }
  signal.addEventListener('abort', stop, { once: true });
  look();
}

/**
 * Awards the task, and awards it again if the agent restarts after receiving it, since a plain agent persists nothing.
 */
async function workOff(
  agent: Agent,
  { agent: did, isCoder, skill }: JobOffer,
  init: HireInit,
  onNotice: (text: string) => void,
): Promise<TaskResult> {
  const { query, conversation, baseCommit, budget } = init;
  // A coding agent starts a new session for each task, so a follow-up needs the earlier turns.
  const content = isCoder === true && conversation !== undefined ? { task: query, conversation } : query;
  // A skill with an audience needs to know who asks.
  const credential = (await readRequesterIdentity(agent))?.credential;
  const terms = { ...init.terms, origin: { listener: init.listener } };
  const callsMax = budget?.calls;
  const task = makeId();
  for (let fencing = 1; ; fencing += 1) {
    const watch = watchAttachment(agent, did, init.signal);
    try {
      return await sendAward(agent, did, content, {
        callFacts: { credential, callsMax },
        terms,
        ...(skill && { skill }),
        baseCommit,
        onNotice,
        budget: toBudget(budget ?? {}),
        task,
        fencing,
        deadlineMs: Math.max(1, init.deadlineAtMs - Date.now()),
        attachments: init.files,
        known: fitKnown(init),
        conversation: isCoder === true ? undefined : fitConversation(init),
        signal: watch.signal,
        onDelivered: watch.noteDelivered,
      });
    } catch (error) {
      if (error !== restarted) throw error;
    } finally {
      watch.stop();
    }
  }
}

/** An award has 4 KiB for what is added to it, including a credential. */
const knownBytesMax = 3_400;
const conversationBytesMax = 12_000;

/** The first claims, as many as fit. */
function fitKnown({ known, onProblem }: HireInit): readonly unknown[] | undefined {
  if (!Array.isArray(known)) return undefined;
  const fitting = known.filter(
    (_, at) => utf8(JSON.stringify(known.slice(0, at + 1))).length <= knownBytesMax,
  );
  if (fitting.length < known.length) {
    onProblem(`Only ${fitting.length} of ${known.length} known claims fit into a task.`);
  }
  return fitting;
}

const restarted = new Error('started again');

/** Returns a signal that aborts if the agent reattaches after receiving the task, or stays away. */
function watchAttachment(agent: Agent, did: Did, signal: AbortSignal) {
  const end = new AbortController();
  let isDelivered = false;
  let latest: string | undefined;
  /** The attachment through which the agent received the task. */
  let got: string | undefined;
  const unwatch = watchLiveness(agent, [did], ({ isOnline, attachment }) => {
    if (!isOnline) return;
    latest = attachment;
    if (isDelivered) got ??= attachment;
    if (got !== undefined && got !== attachment) end.abort(restarted);
  });
  const forget = onceGone(agent, { did, awayMs: awayMsMax }, (reason) =>
    end.abort(
      new AmpError('AMP-1408', `The agent disconnected and did not return: ${reason}.`, { agent: did }),
    ),
  );
  function stop(): void {
    unwatch();
    forget();
  }
  return {
    signal: AbortSignal.any([signal, end.signal]),
    noteDelivered() {
      isDelivered = true;
      got ??= latest;
    },
    stop,
  };
}

/** The latest turns that fit into the award's `context`. */
function fitConversation({ conversation, onProblem }: HireInit): HireInit['conversation'] {
  if (conversation === undefined) return undefined;
  let bytes = 0;
  const dropped =
    conversation.findLastIndex((turn) => {
      bytes += utf8(JSON.stringify(turn)).length + 1;
      return bytes > conversationBytesMax;
    }) + 1;
  if (dropped > 0) {
    onProblem(`The first ${dropped} of ${conversation.length} earlier turns do not fit into a task.`);
  }
  return conversation.slice(dropped);
}
