/** `ampmesh search` with `--grep`, `--regex`, `--tail` or `--open`. */

import { aboutMasked } from '../../apps/sources/client/about-masked.ts';
import {
  describeGapLines,
  describeLack,
  describeMachines,
} from '../../apps/sources/client/describe-coverage.ts';
import type { Agent } from '../../client/connection/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import { countOf } from '../../protocol/formatting/count-of.ts';
import type { FoundRecord, LineFilter, Sources } from '../../protocol/sources/index.ts';
import { describeWindow, hasBound } from '../../protocol/sources/window.ts';
import { readWhole } from '../flags/number-flags.ts';
import { exitCodes } from '../terminal/exit.ts';
import { flushOutput, json, note, print } from '../terminal/screen.ts';
import { readScope, reportCoverage, runOperation, type SourceFlags, showEvent } from './source-flags.ts';

export interface LineFlags extends SourceFlags {
  readonly grep?: boolean;
  readonly regex?: boolean;
  readonly tail?: boolean;
  readonly open?: string;
  readonly ignoreCase?: boolean;
  readonly context?: string;
  readonly limit?: string | undefined;
}

const waitMs = 2_000;
/** Long enough for a restart of this machine's node. */
const reconnectMs = 120_000;
const otherSources =
  'Only logs, text files and commands were searched, and only those that are shared with you. Use "ampmesh query" for tables and history, and a plain search for other documents.';

export async function searchLines(text: string, flags: LineFlags): Promise<void> {
  const filter = { [flags.regex ? 'pattern' : 'text']: text || undefined, ignoreCase: flags.ignoreCase };
  const { open: place } = flags;
  if (place !== undefined) return open(text, place, flags);
  if (flags.tail !== true) return grep(filter, flags);

  const { withSources } = await import('./with-sources.ts');
  return withSources(flags, showEvent, (sources, agent) => tail(sources, agent, filter, flags), reconnectMs);
}

async function grep(filter: LineFilter, flags: LineFlags): Promise<void> {
  const context = readWhole('--context', flags.context);
  const result = await runOperation(
    flags,
    'grep',
    {
      ...readScope(flags),
      ...filter,
      context,
      limit: readWhole('--limit', flags.limit),
    },
    (early) => early.records.map((record) => print(showRecord(record))),
  );
  const { records, total, firstAt, lastAt } = result;
  if (flags.json === true) print(json(result));
  else for (const record of records) print(showRecord(record));

  const shownCount = records.filter(({ isContext }) => !isContext).length;
  const all =
    `${countOf(total, 'matching line')} ${describeWindow({ since: firstAt, until: lastAt })}`.trim();
  for (const line of describeLack(result.coverage)) note(line);
  reportCoverage(
    result.coverage,
    shownCount < total ? `The newest ${shownCount} of ${all}; see --limit.` : `${all}.`,
  );
  if (total > 0) return;
  note(`Searched for ${JSON.stringify(filter.text ?? filter.pattern ?? '')}.`, otherSources, aboutMasked);
  process.exitCode = exitCodes.failure;
}

/** Runs until it is interrupted. A lasting gap is reported when it begins. */
async function tail(sources: Sources, agent: Agent, filter: LineFilter, flags: LineFlags): Promise<never> {
  // A silent host keeps its place in the cursor, so the other hosts need not wait for it.
  const { since, until, ...scope } = { ...readScope(flags), silenceMs: 2_000 };
  if (hasBound({ since, until }) || (flags.context ?? flags.limit) !== undefined) {
    throw new AmpError(
      'AMP-1502',
      '--tail prints only new lines. Use --grep for --since, --until, --context or --limit.',
    );
  }

  const { repeatIfNodeLost } = await import('../../client/define/index.ts');
  const ended = new AbortController();
  agent.on('lost', (error) => ended.abort(error));

  let cursor: string | undefined;
  let reported: readonly string[] = [];
  for (;;) {
    const result = await repeatIfNodeLost(agent, ended.signal, () =>
      sources.follow({ ...scope, ...filter, cursor, waitMs }),
    );
    const { true: lost = [], false: lasting = [] } = Object.groupBy(
      result.coverage.gaps,
      (gap) => `${gap.severity === 'cut'}`,
    );
    const state = [`Following. ${describeMachines(result.coverage)}`, ...describeGapLines(lasting)];
    for (const line of [...state.filter((line) => !reported.includes(line)), ...describeGapLines(lost)]) {
      note(line);
    }
    for (const record of result.records) print(flags.json === true ? json(record) : showRecord(record));

    await flushOutput();
    cursor = result.cursor;
    reported = state;
  }
}

async function open(file: string, place: string, flags: LineFlags): Promise<void> {
  const line = /^(?:line )?(\d+)$/.exec(place)?.[1];
  const result = await runOperation(flags, 'open', {
    file,
    ...(line === undefined ? { place } : { line: Number(line) }),
    machine: flags.on,
    source: flags.owner,
    context: readWhole('--context', flags.context),
  });
  if (flags.json === true) print(json(result));
  else for (const record of result.records) print(showRecord(record));
  reportCoverage(result.coverage);
}

/** As in grep, a line of context has a hyphen in the place of the colon. */
function showRecord({ machine, source, file, line, text, isContext }: FoundRecord): string {
  const mark = isContext ? '-' : ':';
  return `${machine} ${source} ${file}${line === undefined ? '' : mark + line}${mark} ${text.replaceAll('\t', '  ')}`;
}
