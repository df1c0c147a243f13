/**
 * The watcher as a program of its own: it accepts whoever invites it into a group, watches the group until it is closed,
 * and lets the group decide where a concern stays true. It has no trade, and offers itself for no work.
 */
import { connectFromCommandLine } from './start-agent.ts';
import { watchInvited } from './watcher.ts';

const { agent, note } = await connectFromCommandLine('watcher', {
  text: 'Watches how a group works together: concentration of work, repetition, let-down promises, standstill',
  tags: ['watcher', 'group', 'progress'],
});

const stop = watchInvited(agent, note);
for (const signal of ['SIGTERM', 'SIGINT'] as const) process.once(signal, stop);
