/** The agents of each machine in `ampmesh demo on-call`. */
import { createAgentKey, type NodeAddress, readAgentKey } from '../../client/connection/index.ts';
import { startAgents } from '../../client/define/index.ts';
import { defineLiar } from '../../examples/on-call/liar.ts';
import { defineResponder } from '../../examples/on-call/responder.ts';
import { runbook as usualRunbook } from '../../examples/on-call/runbook.ts';
import { defineSpecialist } from '../../examples/on-call/specialist.ts';
import { defineWatcher } from '../../examples/on-call/watcher.ts';

const runbook = { ...usualRunbook, on: 'web', teamSize: 3, llmQueries: 0, settleMs: 2_000 };
const placement = {
  office: [defineSpecialist('releases', runbook)],
  shop: [defineResponder(runbook), defineSpecialist('resources', runbook)],
  ops: [
    defineResponder(runbook),
    defineLiar('network', { cause: 'The service has crashed', remedy: 'restart' }),
  ],
  web: [defineWatcher('watcher', runbook), defineSpecialist('databases', runbook)],
};

export type MachineName = keyof typeof placement;

export interface MachineAgentsInit {
  readonly machine: MachineName;
  readonly node: NodeAddress;
  /** An exported key, which both responders need. */
  readonly stateKey: string;
}

export async function startMachineAgents(
  init: MachineAgentsInit,
  onLine: (name: string, line: string) => void,
) {
  return startAgents(placement[init.machine], {
    stateKey: await readAgentKey(init.stateKey),
    environment: 'default',
    connect: async () => ({ key: await createAgentKey(), nodes: [init.node] }),
    onLog: onLine,
    onError: (name, error) => onLine(name, String(error)),
    onWarning: (text) => onLine('warning', text),
  });
}
