/** `ampmesh sim run --timeline`: prints the timeline of each run. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { RunEvent } from '../../sim/scenario/model.ts';
import { eventsFileOf } from '../../sim/scenario/run-store.ts';
import type { RunTask } from '../../sim/scenario/run-task.ts';
import { createTimeline } from '../inspect/timeline.ts';
import { note, print } from '../terminal/screen.ts';

export function printTimeline(folder: string, task: RunTask): void {
  const path = join(folder, 'runs', eventsFileOf(task));
  const lines = existsSync(path) ? readFileSync(path, 'utf8').split('\n').filter(Boolean) : [];
  const entries = lines.map((line) => JSON.parse(line) as RunEvent).filter(({ what }) => what === 'timeline');
  if (entries.length === 0) {
    return note(
      `Seed ${task.seed} has no timeline. Only scenarios with \`program\` or \`agents\` record one.`,
    );
  }

  const isColoured = process.stdout.isTTY === true && process.env.NO_COLOR === undefined;
  const timeline = createTimeline({ startAtMs: 0, write: print, isColoured });
  print(`Timeline of seed ${task.seed}:`);
  for (const { atMs, who, text, detail = '' } of entries) {
    timeline.showEntry({ atMs, who: String(who), what: String(text), detail: String(detail) });
  }
  print('');
}
