/** Starts the agents of `ampmesh demo on-call` on their machines, and kills a machine with its agents. */
import { type ChildProcess, fork } from 'node:child_process';
import { globSync, readFileSync } from 'node:fs';
import { extname, join } from 'node:path';
import { createAgentKey } from '../../client/connection/index.ts';
import type { RunningAgent } from '../../client/define/index.ts';
import { accessOf, type NodeAccess } from '../../node/local/local-nodes.ts';
import { AmpError } from '../../protocol/errors.ts';
import type { Machines } from './incident-demo.ts';
import { type MachineName, startMachineAgents } from './on-call-agents.ts';
import type { AgentsMessage } from './on-call-process.ts';

type OnLine = (name: string, line: string, machine: MachineName) => void;

const program = new URL(`./on-call-process${extname(import.meta.url)}`, import.meta.url);

export function findNode({ homeOf }: Machines, machine: string, role: 'agent' | 'operator'): NodeAccess {
  const [file] = globSync('running/*.json', { cwd: homeOf(machine) });
  return accessOf(JSON.parse(readFileSync(join(homeOf(machine), file!), 'utf8')), role, undefined);
}

/** Only the machines with a responder get a process. It loads while the first node starts. */
export function openTeam() {
  const children = new Map<MachineName, ChildProcess>([
    ['shop', fork(program)],
    ['ops', fork(program)],
  ]);
  const local: RunningAgent[] = [];
  let restart: (machine: MachineName) => Promise<void>;

  async function startOn(machines: Machines, machine: MachineName, stateKey: string, onLine: OnLine) {
    const { agentUrl: url, token } = findNode(machines, machine, 'agent');
    const init = { machine, node: { url, token }, stateKey };
    const child = children.get(machine);
    if (child === undefined) {
      local.push(...(await startMachineAgents(init, (name, line) => onLine(name, line, machine))));
      return;
    }

    await new Promise<void>((resolve, reject) => {
      const fail = () => reject(new AmpError('AMP-1505', `The agents on ${machine} did not start.`));
      child.once('exit', fail).once('error', fail);
      child.on('message', (message: AgentsMessage) => {
        if (message === 'started') resolve();
        else onLine(message.name, message.line, machine);
      });
      child.send(init);
    });
  }

  return {
    async start(machines: Machines, onLine: OnLine): Promise<void> {
      const stateKey = await (await createAgentKey()).export();
      restart = (machine) => startOn(machines, machine, stateKey, onLine);
      const names = ['office', 'shop', 'ops', 'web'] as const;
      // After a failure, `stop` must find all agents that have started.
      const ends = await Promise.allSettled(
        names.map((machine) => startOn(machines, machine, stateKey, onLine)),
      );
      for (const end of ends) if (end.status === 'rejected') throw end.reason;
    },

    /** Returns the number of processes. All are stopped first, so that none reacts to the end of another. */
    async kill(machines: Machines, machine: MachineName): Promise<number> {
      const { service } = JSON.parse(await machines.run(machine, ['status', '--json']));
      const all: { pid?: number }[] = [service, service.node, ...service.parts, children.get(machine)];
      const pids = new Set(all.flatMap(({ pid }) => pid ?? []));
      children.set(machine, fork(program));

      if (process.platform !== 'win32') for (const pid of pids) process.kill(pid, 'SIGSTOP');
      for (const pid of pids) process.kill(pid, 'SIGKILL');
      return pids.size;
    },

    /** Starts the agents of a killed machine again, once its node is back. */
    restart: (machine: MachineName) => restart(machine),

    async stop(): Promise<void> {
      for (const child of children.values()) child.kill();
      await Promise.all(local.map((agent) => agent.stop(0)));
    },
  };
}
