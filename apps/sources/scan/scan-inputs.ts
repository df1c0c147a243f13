/** Answers a lookup, a match or a comparison from inputs of any kind. The records of logs are not masked yet. */
import {
  type Gap,
  joinWindows,
  lacksData,
  type ReadPart,
  type SourceRecord,
  type SourceRequest,
  type TimeWindow,
} from '../../../protocol/sources/index.ts';
import { maskRows } from '../../masking/mask-rows.ts';
import { withoutRotation } from '../../masking/rotations.ts';
import { type Input, kindOf } from '../kinds/index.ts';
import { readLog } from '../kinds/log/read-log.ts';
import type { Table } from '../source.ts';
import { collectChanges } from './collectors/collect-changes.ts';
import { collectLines, type LinesRequest } from './collectors/collect-lines.ts';
import { collectLookup } from './collectors/collect-lookup.ts';
import { collectMatch } from './collectors/collect-match.ts';
import { findCopies, noteCopies } from './find-copies.ts';
import { checkTime, describeUnreadInput, type Order } from './order.ts';
import { describeRow } from './rows.ts';
import type { Collector, Scan } from './scan.ts';
import { yieldTurn } from './turns.ts';

/** A log's times may be in another zone than its owner assumes. */
const zoneSlackMs = 86_400_000;

export type ScanOrder = Order<SourceRequest | LinesRequest>;

export interface Found {
  readonly records: readonly SourceRecord[];
  readonly read: readonly ReadPart[];
  readonly gaps: readonly Gap[];
}

export async function scanInputs(order: ScanOrder): Promise<Found> {
  const { request, inputs, gaps = [] } = order;
  if (request.kind === 'lines') return scanWith(createCollector(order), {}, order);

  // The search for copies must leave time for the reading.
  const firstHalf = { ...order, deadlineAtMs: (Date.now() + order.deadlineAtMs) / 2 };
  async function beforeRead(): Promise<void> {
    await yieldTurn();
    checkTime(firstHalf);
  }
  const recent = inputs.filter((input) => !isBeforeWindow(input, request));
  const found = await findCopies(recent, { beforeRead });

  return scanWith(createCollector(order), request, {
    ...order,
    inputs: inputs.filter((input) => !found.copies.has(input)),
    gaps: [...gaps, ...noteCopies(found)],
  });
}

const isBeforeWindow = (input: Input, { since = -Infinity }: TimeWindow) =>
  input.kind === 'log' && input.modifiedAtMs < since - zoneSlackMs;

export async function scanWith(
  collector: Collector,
  window: TimeWindow,
  order: Order<unknown>,
): Promise<Found> {
  const gaps = [...(order.gaps ?? [])];
  const read: ReadPart[] = [];
  const unfinished = new Set<string>();
  const notify: Scan['notify'] = (text, severity = 'assumed') => void gaps.push({ severity, text });

  for (const input of order.inputs) {
    if (collector.begin?.(input.file, isBeforeWindow(input, window)) === false) continue;

    const part: ReadPart = { name: input.file };
    const earlierCount = gaps.length;
    try {
      await yieldTurn();
      checkTime(order);
      await readInput(input, {
        window,
        collector,
        notify,
        unmask: order.unmask,
        deadlineAtMs: order.deadlineAtMs,
        cover: (times) => void Object.assign(part, joinWindows([part, times])),
        checkTime: () => checkTime(order),
      });
      read.push(part);
    } catch (error) {
      gaps.push(describeUnreadInput(input, error));
    }
    if (gaps.slice(earlierCount).some(lacksData)) unfinished.add(withoutRotation(input.file));
  }

  // An unfinished read claims no absence.
  const isSure = ({ count, file = '' }: SourceRecord) =>
    count !== 0 || !unfinished.has(withoutRotation(file));
  return { records: collector.finish(notify).filter(isSure), read, gaps };
}

function createCollector({ request, unmask }: ScanOrder): Collector {
  switch (request.kind) {
    case 'lines':
      return collectLines(request);
    case 'lookup':
      return collectLookup(request.identifiers ?? [], request);
    case 'match':
      return collectMatch(request.text ?? '', request, { unmask });
    case 'changes':
      return collectChanges(request);
  }
}

async function readInput(input: Input, scan: Scan): Promise<void> {
  const kind = kindOf(input);
  if (kind.scan !== undefined) return kind.scan(input, scan);

  const text = kind.lines?.open(input);
  if (text !== undefined) await readLog(input, text, scan).finally(text.close);
  for (const table of (await kind.listTables?.(input)) ?? []) await readRows(input.file, table, scan);
}

async function readRows(file: string, table: Table, scan: Scan): Promise<void> {
  const { unmask, deadlineAtMs } = scan;
  const open = await table.open({ unmask, deadlineAtMs });
  const columns = open.columns.map(({ name }) => name);
  const time = open.time && { position: open.time.position, format: open.time };
  let count = 0;

  for await (const batch of open.read(({ text, severity }) =>
    scan.notify(`${table.name}: ${text}`, severity),
  )) {
    await yieldTurn();
    scan.checkTime();
    for (const row of (await maskRows({ table: table.name, columns, unmask }, batch)).rows) {
      count += 1;
      const entry = describeRow(
        columns,
        row.map((cell) => cell ?? ''),
        time,
      );
      scan.collector.add({ ...entry, file, table: table.name, place: `table ${table.name}, row ${count}` });
    }
  }
}
