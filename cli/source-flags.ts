/** What `ampmesh query` and `ampmesh search --grep` share: their connection, their progress and their last lines. */

import { connectSources, describeGapLines, describeMachines } from '../apps/sources/client/index.ts';
import type { Agent } from '../client/connection/index.ts';
import type { FileScope, MeshCoverage, Sources } from '../protocol/sources/index.ts';
import { type AgentFlags, asAgent } from './as-agent.ts';
import { exitCodes } from './exit.ts';
import { readSpanMs } from './jobs/as-person.ts';
import { note, progressBar } from './screen.ts';

export interface SourceFlags extends AgentFlags, Omit<FileScope, 'timeoutMs'> {
  readonly timeout?: string | undefined;
  readonly asMe?: boolean;
}

export function readScope({ on, owner, path, since, until, timeout }: SourceFlags): FileScope {
  return { on, owner, path, since, until, timeoutMs: readSpanMs('--timeout', timeout) };
}

export async function withSources<Result>(
  flags: SourceFlags,
  act: (sources: Sources, agent: Agent) => Promise<Result>,
  reconnectMs?: number,
) {
  const key = flags.asMe === true ? await (await import('./person-key.ts')).openPersonKey() : undefined;
  const onProgress = (doneCount: number, total: number) => progressBar('Sources', doneCount, total);
  return asAgent(
    flags,
    key,
    (agent) => act(connectSources(agent, { onProgress }), agent),
    'agent',
    reconnectMs,
  );
}

/** Sets the exit code 1 if anything is missing. */
export function reportCoverage(coverage: MeshCoverage, summary = ''): void {
  if (!coverage.isComplete) process.exitCode = exitCodes.failure;
  note(`${summary} ${describeMachines(coverage)}`.trim(), ...describeGapLines(coverage.gaps));
}
