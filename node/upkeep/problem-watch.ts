/** Says what is wrong with a node: in its events once when it begins and once when it is over, and as a metric. */
import { statfsSync } from 'node:fs';
import { Gauge, type Registry } from 'prom-client';
import type { Clock } from '../../protocol/ports.ts';
import { type Links, type Problem, problemKinds } from '../adapters/peers/index.ts';
import type { EventLog } from '../runtime/core/index.ts';

const lookEveryMs = 1_000;
/** Judgement: twice what uploads leave free for the node's own records. */
const freeBytesMin = 512 * 2 ** 20;

export interface ProblemWatchComponents {
  readonly clock: Clock;
  readonly links: Links;
  readonly events: Pick<EventLog, 'note'>;
  readonly registry: Registry;
}

/** The answer lists the problems of the moment. The watch ends with the clock. */
export function watchProblems(
  { clock, links, events, registry }: ProblemWatchComponents,
  data: string,
  findMore: () => readonly Problem[] = () => [],
): () => readonly Problem[] {
  const list = () => [...links.problems(), ...findDiskProblems(data), ...findMore()];
  const gauge = new Gauge({
    name: 'ampmesh_problems',
    help: 'What "ampmesh doctor" would name, by kind.',
    labelNames: ['kind'],
    registers: [registry],
  });
  let told = new Map<string, Problem>();

  function look(): void {
    const problems = list();
    const now = new Map(problems.map((one) => [`${one.kind} ${one.peer}`, one]));
    for (const [key, { kind, level, ...rest }] of now)
      if (!told.has(key))
        events.note({ kind: 'problem', problem: kind, isFault: level === 'fault', ...rest });
    for (const [key, { kind, peer, what }] of told)
      if (!now.has(key)) events.note({ kind: 'problem-over', problem: kind, peer, what });
    told = now;
    for (const kind of problemKinds) gauge.set({ kind }, problems.filter((one) => one.kind === kind).length);
    clock.setTimer(clock.nowMs() + lookEveryMs, look);
  }

  clock.setTimer(clock.nowMs() + lookEveryMs, look);
  return list;
}

export function freeDiskBytes(folder: string): number {
  try {
    const { bavail, bsize } = statfsSync(folder);
    return bavail * bsize;
  } catch {
    // The folder or its disk is gone: nothing more fits there.
    return 0;
  }
}

function findDiskProblems(data: string): readonly Problem[] {
  const bytes = freeDiskBytes(data);
  const what = `Only ${Math.round(bytes / 1e6)} MB are free for the data folder; a node stops when its disk is full.`;
  return bytes >= freeBytesMin
    ? []
    : [{ kind: 'disk', level: 'fault', what, todo: 'Make room, and see "ampmesh compact".' }];
}
