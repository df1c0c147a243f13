/** Answers one request from logs, tables, databases and commits. The result is not masked yet. */

import type { SourceReply, SourceRequest } from '../../../protocol/sources/index.ts';
import type { MaskInit } from '../../host/release/credentials.ts';
import { collectChanges } from './collectors/collect-changes.ts';
import { collectLines, type LinesRequest } from './collectors/collect-lines.ts';
import { collectLookup } from './collectors/collect-lookup.ts';
import { collectMatch } from './collectors/collect-match.ts';
import { openText, wrapText } from './readers/open-text.ts';
import { readDatabase } from './readers/read-database.ts';
import { readLog } from './readers/read-log.ts';
import { readTable } from './readers/read-table.ts';
import type { Collector, Input, Scan } from './scan.ts';

/** A log's times may be in another zone than its owner assumes. */
const zoneSlackMs = 86_400_000;

export interface ScanOrder extends MaskInit {
  readonly request: SourceRequest | LinesRequest;
  readonly inputs: readonly Input[];
  /** Unix ms. What is unread by then is named in the notices. */
  readonly deadlineAtMs: number;
}

export async function scanInputs({ request, inputs, deadlineAtMs, unmask }: ScanOrder): Promise<SourceReply> {
  const failures: string[] = [];
  const notices = new Set<string>();
  const scan: Scan = {
    window: request.kind === 'lines' ? {} : request,
    collector: createCollector(request, { unmask }),
    unmask,
    notify: (notice) => void notices.add(notice),
    checkTime() {
      if (Date.now() > deadlineAtMs) throw new Error('the time ran out. A shorter time window is faster');
    },
  };

  const { since = -Infinity } = scan.window;
  for (const input of inputs) {
    const isBeforeWindow = input.kind === 'log' && input.modifiedAtMs < since - zoneSlackMs;
    if (scan.collector.begin?.(input.file, isBeforeWindow) === false) continue;
    try {
      scan.checkTime();
      await readInput(input, scan);
    } catch (error) {
      // The messages of the file system name paths, and those of the CSV parser quote cells.
      const { code, message } = error as NodeJS.ErrnoException;
      const reason = code === undefined || code === 'ERR_SQLITE_ERROR' ? message : code;
      failures.push(`${input.file} was not read completely: ${reason}.`);
    }
  }

  const records = scan.collector.finish(scan.notify);
  return { records, notices: [...failures, ...notices] };
}

function createCollector(request: ScanOrder['request'], init: MaskInit): Collector {
  if (request.kind === 'lines') return collectLines(request);
  if (request.kind === 'lookup') return collectLookup(request.identifiers ?? [], request);
  return request.kind === 'match' ? collectMatch(request.text ?? '', request, init) : collectChanges(request);
}

async function readInput(input: Input, scan: Scan): Promise<void> {
  if (input.kind === 'entries') {
    for (const entry of input.entries) scan.collector.add(entry);
    return;
  }
  if (input.kind === 'output') return readLog(input.file, wrapText(input.text), Date.now(), scan);
  if (input.kind === 'database') return readDatabase(input, scan);

  const text = openText(input.path);
  try {
    await (input.kind === 'log' ? readLog : readTable)(input.file, text, input.modifiedAtMs, scan);
  } finally {
    text.close();
  }
}
