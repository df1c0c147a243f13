/** Logs the step of a coalition or a contract that its requester reports. */
import type { Did } from '../../../protocol/brand.ts';
import type { EdgeMessageOf } from '../../../protocol/messages.ts';
import { nothingSpent } from '../../../protocol/models/thinking.ts';
import type { LocalAgent } from '../presence/index.ts';
import type { MessagingComponents } from './messaging-components.ts';

export function logWork(
  { core, presence }: MessagingComponents,
  reporter: LocalAgent,
  report: EdgeMessageOf<'report_work'>,
): void {
  const { did: agent, link } = reporter;
  if (report.step === 'llm') {
    const { calls = 0, tokens = 0, cost = 0 } = report.usage ?? {};
    const sum = reporter.llmUse ?? nothingSpent;
    reporter.llmUse = { calls: sum.calls + calls, tokens: sum.tokens + tokens, cost: sum.cost + cost };
    return;
  }
  if (report.step === 'reactions') reporter.loopAtMs = core.clock.nowMs();

  // A guest's report is not logged, because the event would tell that guest the name of any agent.
  if (link?.access?.limits !== undefined) return;

  const { task, step, text, bids, bidCount, declined, declinedCount, missing, missingCount } = report;
  const { worker, because, rule, score, rival, rivalScore, replaces, cause, waitMs } = report;
  const locate = (did: string | undefined) => (did ? presence.registry.locate(did as Did) : undefined);
  const mentioned = [agent, worker, rival, replaces, declined, missing, bids?.map((bid) => bid.agent)].flat();
  const attachments = mentioned.flatMap((did) => locate(did) ?? []);
  const node = locate(worker)?.node;

  const event = {
    kind: 'work' as const,
    space: task,
    agent,
    step,
    text,
    bids,
    bidCount,
    declined,
    declinedCount,
    missing,
    missingCount,
    worker,
    machine: node && core.nameOfNode(node),
    because,
    rule,
    score,
    rival,
    rivalScore,
    replaces,
    cause,
    waitMs,
    usage: report.usage,
    names: Object.fromEntries(attachments.map((attachment) => [attachment.agent, attachment.name])),
  };
  // Any member of a private job may copy the job's text into a goal, so redact the event.
  core.events.noteUnhurried(core.privateSpaces.redact(event, { space: task, from: agent, to: agent }));
}

/** Whether the node's events have a step that this agent reported for the task. */
export function hasReportedWork(
  { core }: Pick<MessagingComponents, 'core'>,
  { did }: LocalAgent,
  task: string,
): boolean {
  const first = core.events.since(0, Number.MAX_SAFE_INTEGER).find(({ space }) => space === task);
  return first?.kind === 'work' && first.agent === did;
}
