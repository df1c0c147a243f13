/**
 * Runs the watcher as a program. It accepts invitations to groups, watches each until it closes, and calls a vote on
 * persistent concerns. It offers no work.
 */
import { connectFromCommandLine } from './start-agent.ts';
import { watchInvited } from './watcher.ts';

const { agent, note } = await connectFromCommandLine('watcher', {
  text: 'Watches how a group works together: concentration of work, repetition, let-down promises, standstill',
  tags: ['watcher', 'group', 'progress'],
});

const stop = watchInvited(agent, note);
for (const signal of ['SIGTERM', 'SIGINT'] as const) process.once(signal, stop);
