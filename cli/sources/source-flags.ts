/** What `ampmesh query` and `ampmesh search --grep` share: their connection, their progress and their last lines. */

import { describeGapLines, describeMachines } from '../../apps/sources/client/describe-coverage.ts';
import { lostAfterMs } from '../../protocol/machines/liveness.ts';
import type { FileScope, MeshCoverage, SourceEvent, Sources } from '../../protocol/sources/index.ts';
import { readWindow, toIsoWindow } from '../../protocol/sources/window.ts';
import type { AgentFlags } from '../connect/as-agent.ts';
import { findNodes } from '../connect/find-nodes.ts';
import { readSpanMs } from '../flags/number-flags.ts';
import { exitCodes } from '../terminal/exit.ts';
import { note, progressBar } from '../terminal/screen.ts';
import { streamSources } from './stream-sources.ts';

export interface SourceFlags extends AgentFlags, Omit<FileScope, 'timeoutMs' | 'silenceMs'> {
  readonly silence?: string | undefined;
  readonly timeout?: string | undefined;
  readonly asMe?: boolean;
}

export const silenceFlag = [
  '--silence <time>',
  'how long to wait for a machine that does not answer at all (default: 20s in a terminal, else the timeout)',
] as const;

/** A time is read here, because the node may have another zone. */
export function readScope(flags: SourceFlags): FileScope {
  const { on, owner, path, timeout } = flags;
  const window = toIsoWindow(readWindow(flags, Date.now()));
  return { on, owner, path, ...window, timeoutMs: readSpanMs('--timeout', timeout) };
}

/** Runs one operation in a node on this machine if it can, and otherwise through an agent of the command's own. */
export async function runOperation<Name extends keyof Sources>(
  flags: SourceFlags,
  name: Name,
  given: NonNullable<Parameters<Sources[Name]>[0]>,
  printEarly?: (result: Awaited<ReturnType<Sources[Name]>>) => void,
): Promise<Awaited<ReturnType<Sources[Name]>>> {
  const isWatched = process.stdout.isTTY && flags.json !== true;
  const request = {
    ...given,
    silenceMs: readSpanMs('--silence', flags.silence) ?? (isWatched ? lostAfterMs : undefined),
  };
  function onEvent(event: SourceEvent): void {
    if (event.type !== 'provisional' || !isWatched) return showEvent(event);
    note('PROVISIONAL RESULT');
    printEarly?.(event.result as never);
    note(...describeGapLines(event.result.coverage.gaps), 'Waiting for the rest. Ctrl-C ends the wait.');
  }

  const node = findNodes(flags, 'agent')[0]!;
  const isLocal = node.keyFile !== undefined && node.httpUrl.startsWith('http:');
  const streamed = isLocal && !flags.asMe ? await streamSources(node, name, request, onEvent) : undefined;
  if (streamed !== undefined) return streamed as never;

  const { withSources } = await import('./with-sources.ts');
  return withSources<unknown>(flags, onEvent, (sources) => sources[name](request as never)) as never;
}

export function showEvent(event: SourceEvent): void {
  if (event.type === 'progress') progressBar('Sources', event.doneCount, event.total);
}

/** Sets the exit code 1 if anything is missing. */
export function reportCoverage(coverage: MeshCoverage, summary = ''): void {
  if (!coverage.isComplete) process.exitCode = exitCodes.failure;
  note(`${summary} ${describeMachines(coverage)}`.trim(), ...describeGapLines(coverage.gaps));
}
