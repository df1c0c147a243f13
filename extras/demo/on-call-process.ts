/** The agents of one machine in a process of their own, which the demo can kill. */
import { once } from 'node:events';
import { type MachineAgentsInit, startMachineAgents } from './on-call-agents.ts';

export type AgentsMessage = 'started' | { readonly name: string; readonly line: string };

const send = (message: AgentsMessage) => void process.send!(message);
process.on('disconnect', () => process.exit());

const [init] = await once(process, 'message');
await startMachineAgents(init as MachineAgentsInit, (name, line) => send({ name, line }));
send('started');
