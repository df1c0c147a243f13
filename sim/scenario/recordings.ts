/** The recordings in a report: a few runs of a stepped model with a space or LLMs, each in the player of `sim watch`. */
import { escapeHtml } from '../../analysis/chart.ts';
import type { FilmPart } from '../watch/index.ts';
import type { RunStore } from './run-store.ts';
import type { RunTask } from './run-task.ts';
import { describePoint } from './summary.ts';

/** Returns an HTML page that plays the film. */
export type FormatFilm = (parts: readonly FilmPart[]) => string;

const recordingsMax = 4;

/** Chooses the first seed of up to four grid points, evenly spaced from the first to the last. */
export function chooseRecorded(tasks: readonly RunTask[]): readonly RunTask[] {
  const spatial = tasks
    .filter(
      ({ model, settings }) =>
        model === 'peers' && 'steps' in settings && ('space' in settings || 'languageModels' in settings),
    )
    .sort((a, b) => a.index - b.index);
  const firsts = spatial.filter(({ seed }) => seed === spatial[0]!.seed);
  if (firsts.length <= recordingsMax) return firsts;
  const stride = (firsts.length - 1) / (recordingsMax - 1);
  return Array.from({ length: recordingsMax }, (_, at) => firsts[Math.round(at * stride)]!);
}

/** Returns the report's section, or an empty string if no run was recorded. */
export function formatRecordings(tasks: readonly RunTask[], store: RunStore, formatFilm: FormatFilm): string {
  const found = chooseRecorded(tasks).flatMap((task) => {
    const film = store.findFilm(task);
    return film === undefined ? [] : [{ task, film }];
  });
  if (found.length === 0) return '';
  const players = found.map(({ task, film }, at) => {
    const name = escapeHtml(`${describePoint(task.point)}, seed ${task.seed}`);
    const page = formatFilm([...film, { type: 'end', isFailed: false, words: '' }]);
    const frame = `<iframe title="Recording of ${name}" width="100%" height="700" style="border:0" srcdoc="${escapeHtml(page)}"></iframe>`;
    return `<details${at === 0 ? ' open' : ''}><summary>${name}</summary>${frame}</details>`;
  });
  const about =
    'Each recording shows a single run. <code>ampmesh sim watch</code> shows any run, with more frames.';
  return `\n<h2>Recordings</h2>\n<p>${about}</p>\n${players.join('\n')}`;
}
