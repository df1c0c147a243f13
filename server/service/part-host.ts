/**
 * The process that runs folders, agents, models and tools. They share it because most of a process's memory is code.
 * An uncaught error restarts only the part in whose calls it occurred.
 */
import module from 'node:module';
import { cpuBudget } from '../../apps/sources/scan/cpu-budget.ts';
import { indexing } from '../../node/adapters/embedders/indexing-policy.ts';
import { followSupervisor, onTerminate } from '../../node/local/follow-supervisor.ts';
import { accessOf } from '../../node/local/local-nodes.ts';
import { setTitle } from '../../node/local/own-command.ts';
import { hasLowMemory, shrinkWhenIdle } from '../../node/local/shrink-when-idle.ts';
import type { HostOrder, HostReport } from './host-messages.ts';
import { currentPart, HostedPart } from './hosted-part.ts';

const parts = new Map<string, HostedPart>();
const send = (report: HostReport) => void (process.connected && process.send?.(report, () => undefined));

function follow({
  parts: entries,
  node,
  owner,
  keepDays,
  variables,
  indexProcesses,
  cpuPercent = Infinity,
  isRetry,
}: HostOrder): void {
  Object.assign(process.env, variables);
  indexing.processesMax = indexProcesses;
  cpuBudget.percent = cpuPercent;
  for (const name of Object.keys(entries)) {
    if (!parts.has(name)) parts.set(name, new HostedPart(name, accessOf(node, 'agent', undefined), send));
  }
  for (const [name, part] of parts) {
    void part.update(
      Object.hasOwn(entries, name) ? { entry: entries[name]!, owner, keepDays } : undefined,
      isRetry,
    );
  }
}

function blame(error: unknown): void {
  const fail = currentPart.getStore();
  if (fail === undefined) throw error;
  fail(error);
}

setTitle('parts');
module.enableCompileCache();
indexing.isLowPriority = true;
process.on('uncaughtException', blame).on('unhandledRejection', blame);
onTerminate(async () => {
  const stop = (all: readonly HostedPart[]) => Promise.all(all.map((part) => part.update(undefined)));
  await stop([...parts.values()].filter((part) => !part.sharesModels));
  await stop([...parts.values()]);
  process.exit();
});
process.on('message', (order: HostOrder | string) => typeof order === 'object' && follow(order));
followSupervisor();
if (hasLowMemory()) shrinkWhenIdle();
process.channel?.ref();
send({ type: 'ready' });
