/** The process of one managed agent. It reports its open work and outcomes to the autoscaler, and exits with it. */

import { setTimeout as sleep } from 'node:timers/promises';
import type { Agent, CapabilityAnnouncement } from '../../../client/connection/index.ts';
import { fitMin } from '../../../client/internal.ts';
import type { AgentKind } from '../../host/agent-kind.ts';
import { runKind } from '../../host/run-kind.ts';
import { requireSpaces } from '../../jobs/job/index.ts';
import type { AutoscalerCommand, SuppliedNews } from './managed-agent-messages.ts';
import type { ScalingFile } from './scaling-file.ts';

/** Grace period for tasks from requesters that found the agent just before it withdrew. */
const drainMs = 2_000;
/** Work without any message for this long is assumed to be abandoned. */
const forgottenMs = 3_600_000;

const stop = new AbortController();
const shutdown = new AbortController();
const draining = Promise.withResolvers<void>();
const joined = Promise.withResolvers<{
  agent: Agent;
  describe(share: number): readonly CapabilityAnnouncement[];
}>();
/** Open tasks and spaces, with the time of their last message. */
const open = new Map<string, number>();

process.on('message', (order: AutoscalerCommand) => {
  obey(order).catch(fail);
});
for (const signal of ['SIGTERM', 'SIGINT']) process.on(signal, () => shutdown.abort());
process.on('disconnect', () => stop.abort());
setInterval(() => {
  for (const [key, atMs] of open) if (Date.now() - atMs > forgottenMs) hold(key, false);
}, 60_000).unref();

function reportToAutoscaler(news: SuppliedNews): void {
  if (process.connected) process.send?.(news);
}

function fail(error: Error): void {
  if (stop.signal.aborted || shutdown.signal.aborted) process.exit(0);
  process.send?.({ warning: error.message }, () => process.exit(1));
}

/**
 * Waits until the node lists the agent's capabilities. With an embedding model this takes a while, and no broadcast
 * reaches the agent before. It polls, because the node does not acknowledge an announcement.
 */
async function untilAnnounced(agent: Agent): Promise<void> {
  for (; agent.capabilities.length > 0; await sleep(100)) {
    const { items } = await agent.query('agents', undefined, { agents: [agent.did] });
    if ((items as { capabilities: unknown[] }[]).some(({ capabilities }) => capabilities.length > 0)) return;
  }
}

function hold(key: string, isOpen: boolean): void {
  if (isOpen) open.set(key, Date.now());
  else open.delete(key);
  reportToAutoscaler({ open: open.size });
}

async function obey(order: AutoscalerCommand): Promise<void> {
  if (order.do === 'start') return start(order);
  const { agent, describe } = await joined.promise;
  if (order.do === 'share') for (const capability of describe(order.share)) agent.announce(capability);
  else if (order.do === 'offer')
    await agent.send({
      type: 'capability_match',
      to: order.to,
      parent: order.parent,
      confidence: 0.5,
      offer: describe(1)[0]!.text,
    });
  else {
    for (const { capability = 'main' } of agent.capabilities) agent.withdraw(capability);
    draining.resolve();
    setInterval(() => open.size === 0 && stop.abort(), drainMs);
  }
}

async function start({ file, nodes, share }: Extract<AutoscalerCommand, { do: 'start' }>): Promise<void> {
  // The supplier has placed it.
  const { place: _, ...kind } = await openKind(file);
  const { gpuMemory: gpuMemoryMiB, model: models, tools } = file.needs ?? {};
  const describe = (trafficShare: number) =>
    kind.capabilities.map((one, at) => {
      const resources = { gpuMemoryMiB, models, tools, ...(one.resources as object | undefined) };
      return at > 0 ? one : { ...one, resources, version: { name: file.version, trafficShare } };
    });
  const serve: AgentKind['serve'] = (seat) => {
    watchWork(seat.agent);
    joined.resolve({ agent: seat.agent, describe });
    untilAnnounced(seat.agent).then(() => reportToAutoscaler({ name: seat.agent.name }), fail);
    return kind.serve(seat);
  };
  const warn = (_name: string, warning: string) =>
    warning.includes('next free number') || reportToAutoscaler({ warning });
  await runKind({
    kind: { ...kind, name: file.name, capabilities: describe(share), serve },
    nodes,
    count: 1,
    signal: stop.signal,
    drain: shutdown.signal,
    warn,
  });
  process.exit(0);
}

async function openKind({ name, can, run, queue, path, text }: ScalingFile): Promise<AgentKind> {
  if (run === undefined)
    return (await import('../yaml/llm-agent-kind.ts')).openModelKind(
      path,
      (warning) => reportToAutoscaler({ warning }),
      text,
    );
  const command = (await import('../adapters/command-worker.ts')).openCommandWorker(run);
  if (queue === undefined)
    return (await import('../adapters/member-kind.ts')).kindOfMember(command, [can], { threshold: fitMin });
  const { runInFolder } = await import('../adapters/queue-command.ts');
  return {
    name,
    capabilities: [],
    serve({ agent, onDrain }) {
      const worker = agent.queue(queue).serve<string>((task) => {
        hold(task.id, true);
        const running = runInFolder(agent, task, run).finally(() => hold(task.id, false));
        running.then(
          () => reportToAutoscaler({ outcome: 'done' }),
          () => reportToAutoscaler({ outcome: 'failed' }),
        );
        return running;
      });
      onDrain(() => worker.stop());
      void draining.promise.then(() => worker.stop());
      return () => worker.stop({ giveBack: true });
    },
  };
}

function watchWork(agent: Agent): void {
  requireSpaces(agent);
  agent.on('message', (message) => {
    const isMine = message.type === 'award' && (message.terms?.winner ?? message.to) === agent.did;
    if (isMine || message.type === 'cancel') hold(message.task, isMine);
    if (message.space !== undefined && open.has(message.space))
      hold(message.space, message.type !== 'dissolve');
  });
  agent.on('sent', (message) => {
    const { type, space } = message;
    if (space !== undefined && (type === 'accept' || type === 'leave')) hold(space, type === 'accept');
    if (type === 'result' || type === 'failure' || type === 'decline') hold(message.task, false);
    const hasGivenUp =
      type === 'progress' && typeof message.content === 'object' && 'gaveUp' in message.content;
    if (type === 'failure' || hasGivenUp) reportToAutoscaler({ outcome: 'failed' });
    else if (type === 'result' || type === 'proposal' || type === 'build_on')
      reportToAutoscaler({ outcome: 'done' });
    else reportToAutoscaler({});
  });
}
