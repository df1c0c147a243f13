/** Sends a member's entries and messages to the requester of a direct job, in as few items as their urgency allows. */

import { addSpending } from '../../../../protocol/budget/spending.ts';
import type { JobReport } from '../../../../protocol/job/direct.ts';
import type { JobMessage } from '../../../../protocol/job/messages.ts';
import type { Envelope } from '../../../../protocol/messages.ts';

/** What nobody waits for travels after this time, so that a quick job needs no item at all. */
const lazyMs = 100;
/** A report with only LLM usage waits this long, so that a job with many LLM calls sends few reports. */
const usageMs = 500;

/** `readEntries` returns the entries that are new since its last call. */
export function createReports(emit: (report: JobReport) => void, readEntries: () => readonly Envelope[]) {
  let usage: JobMessage = {};
  let messages: JobMessage[] = [];
  let timer: ReturnType<typeof setTimeout> | undefined;
  let waitMs = Infinity;

  /** Returns what has not been sent, and sends nothing more of it. */
  function take(): JobReport {
    clearTimeout(timer);
    const all = Object.keys(usage).length > 0 ? [usage, ...messages] : messages;
    usage = {};
    messages = [];
    timer = undefined;
    waitMs = Infinity;
    return {
      entries: readEntries().map(({ space: _, from: __, name: ___, ...entry }) => entry),
      messages: all,
    };
  }

  function sendWithin(ms: number): void {
    if (ms >= waitMs) return;
    clearTimeout(timer);
    waitMs = ms;
    timer = setTimeout(() => {
      const report = take();
      if (report.entries!.length + report.messages!.length > 0) emit(report);
    }, ms);
  }

  const schedule = (isWaitedFor: boolean) => sendWithin(isWaitedFor ? 0 : lazyMs);

  return {
    take,
    schedule,
    send({ spent, running, ...rest }: JobMessage): void {
      if (spent !== undefined) usage.spent = addSpending(usage.spent ?? {}, spent);
      if (running !== undefined) usage.running = running;
      if (Object.keys(rest).length === 0) return sendWithin(usageMs);
      messages.push(rest);
      schedule(rest.draft !== undefined);
    },
  };
}
