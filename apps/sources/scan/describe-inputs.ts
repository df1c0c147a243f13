/** The operation `describe`: a share's logs and tables. It reads only the start and the end of each. */

import { countOf } from '../../../protocol/formatting/count-of.ts';
import {
  type Gap,
  joinWindows,
  type LogDescription,
  type OperationReply,
  type OperationRequest,
  type TableDescription,
  toCoverage,
} from '../../../protocol/sources/index.ts';
import { maskFile } from '../../masking/mask-file.ts';
import { withoutRotation } from '../../masking/rotations.ts';
import { type Input, kindOf } from '../kinds/index.ts';
import { decodeLines } from '../kinds/log/open-text.ts';
import { readTimes, sampleLines } from '../kinds/log/read-log.ts';
import { createRequestReader } from '../kinds/log/requests/request-reader.ts';
import { describeParquet } from '../sql/describe-parquet.ts';
import { listTables, type NamedTable } from './list-tables.ts';
import { readBefore, withLines } from './open-lines.ts';
import { checkTime, describeUnread, lacksConsent, noConsent, type Order } from './order.ts';

type DescribeOrder = Order<OperationRequest<'describe'>>;

const listedMax = 1_000;
const textsNamedMax = 8;
const sampleCharsMax = 300;
/** After this time, further tables are listed without their columns. */
const columnsMs = 3_000;

export async function describeInputs(order: DescribeOrder): Promise<OperationReply<'describe'>> {
  const inputs = order.inputs.filter((input) => !lacksConsent(input, order));
  const gaps = [
    ...(order.gaps ?? []),
    ...order.inputs.filter((input) => lacksConsent(input, order)).map(noConsent),
  ];
  const {
    log = [],
    command = [],
    text = [],
  } = Object.groupBy(inputs, (input) => kindOf(input).lines?.kind ?? 'none');
  const families = [...Map.groupBy([...log, ...command], ({ file }) => withoutRotation(file))];
  const listed = await listTables(inputs);
  const distinct = [...new Map(listed.tables.map((table) => [table.name, table])).values()];

  const logs: LogDescription[] = [];
  for (const [name, files] of families.sort(([a], [b]) => a.localeCompare(b)).slice(0, listedMax)) {
    logs.push(await describeLog(name, files, order, gaps));
  }

  const untilMs = Math.min(order.deadlineAtMs, Date.now() + columnsMs);
  const tables: TableDescription[] = [];
  for (const table of distinct.slice(0, listedMax)) {
    const details = Date.now() < untilMs ? await describeTable(table, order, gaps) : undefined;
    tables.push({ name: table.name, file: table.input.file, columns: [], ...details });
  }

  const restCount = families.length + distinct.length - logs.length - tables.length;
  if (restCount > 0) {
    gaps.push({ severity: 'cut', text: `The list lacks ${countOf(restCount, 'name')}. Give a path.` });
  }
  const textFiles = text.length > textsNamedMax ? [] : text.map(({ file }) => file);
  return {
    logs,
    tables,
    textFiles,
    textFileCount: text.length,
    coverage: toCoverage([], [...gaps, ...listed.gaps]),
  };
}

async function describeLog(name: string, files: readonly Input[], order: DescribeOrder, gaps: Gap[]) {
  const log: LogDescription = { name, fileCount: files.length, sample: '', isAccessLog: false };
  const byAge = files.toSorted((a, b) => b.modifiedAtMs! - a.modifiedAtMs!);

  for (const input of byAge) {
    await withLines(input, order, async ({ text, format }) => {
      checkTime(order);
      const end = text.canSeek ? decodeLines(await readBefore(text, text.bytes)) : '';
      // The end of a compressed file is known only after reading all of it.
      Object.assign(log, joinWindows([log, readTimes(text.head, end, format)]));
      if (log.sample !== '') return;

      const lines = sampleLines(await maskFile(input.file, text.head, order)).filter(Boolean);
      const request = lines.find(createRequestReader(input).read);
      const sample = request ?? lines.find((line) => format?.read(line) !== undefined) ?? lines[0] ?? '';
      log.sample = sample.slice(0, sampleCharsMax).toWellFormed();
      log.isAccessLog = request !== undefined;
    }).catch((error: unknown) => gaps.push(describeUnread(input.file, error, 'was not read')));
  }
  return log;
}

async function describeTable(
  { name, table }: NamedTable,
  { unmask, deadlineAtMs }: DescribeOrder,
  gaps: Gap[],
) {
  try {
    const { columns, time } = await table.open({
      unmask,
      deadlineAtMs,
      isForCatalogue: true,
      describeParquet,
    });
    return { columns: [...columns], timeColumn: time && columns[time.position]!.name };
  } catch (error) {
    gaps.push(describeUnread(name, error, 'was not read'));
    return undefined;
  }
}
