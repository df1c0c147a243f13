/** The operation `open`: a cited line with its neighbours, or a cited row or commit. */
import {
  type OperationReply,
  type OperationRequest,
  type SourceRecord,
  toCoverage,
} from '../../../protocol/sources/index.ts';
import { maskCredentials } from '../../masking/credentials.ts';
import { type Input, kindOf } from '../kinds/index.ts';
import { countLines } from '../kinds/log/read-log.ts';
import { clip } from './clip.ts';
import { type OpenLines, withLines } from './open-lines.ts';
import { checkTime, describeUnread, lacksConsent, type Order } from './order.ts';
import { unmaskFor } from './rows.ts';
import { type Collector, toRecord } from './scan.ts';
import { scanWith } from './scan-inputs.ts';

type OpenOrder = Order<OperationRequest<'open'>>;

const usualContext = 5;
/** A table without row ids cites all its rows in the same way. */
const entriesMax = 20;

export async function openPlace(order: OpenOrder): Promise<OperationReply<'open'>> {
  const input = order.inputs.find(({ file }) => file === order.request.file);
  if (input === undefined) return { records: [], coverage: toCoverage([], []) };
  if (kindOf(input).lines === undefined) return openEntry(input, order);

  try {
    const byte = /^byte (\d+)/.exec(order.request.place ?? '')?.[1];
    const line =
      byte === undefined
        ? order.request.line
        : await withLines(input, order, (lines) => findLine(lines, Number(byte), order));
    const records = line && (await withLines(input, order, (lines) => readAround(lines, input, line, order)));
    return { records: records || [], coverage: toCoverage([{ name: input.file }], []) };
  } catch (error) {
    return { records: [], coverage: toCoverage([], [describeUnread(input.file, error)]) };
  }
}

async function findLine(lines: OpenLines, byte: number, order: OpenOrder): Promise<number | undefined> {
  let line = 1;
  for await (const { bytes, position } of lines.readBlocks()) {
    checkTime(order);
    line += countLines(bytes.subarray(0, Math.max(0, byte - position)));
    if (byte < position + bytes.length) return line;
  }
  return undefined;
}

async function readAround(lines: OpenLines, input: Input, wanted: number, order: OpenOrder) {
  const { context: asked = usualContext } = order.request;
  const context = lacksConsent(input, order) ? Math.min(asked, usualContext) : asked;
  const records: SourceRecord[] = [];
  let first = 1;

  for await (const block of lines.readBlocks()) {
    checkTime(order);
    const next = first + countLines(block.bytes);
    const texts = next < wanted - context ? [] : await lines.mask(block);
    for (const [offset, text] of texts.entries()) {
      const line = first + offset;
      if (Math.abs(line - wanted) > context) continue;
      const record = { file: input.file, line, text: clip(text), at: lines.format?.read(text) };
      records.push({ ...record, ...(line !== wanted && { isContext: true }) });
    }
    first = next;
    if (first > wanted + context) break;
  }
  return records.some(({ line }) => line === wanted) ? records : [];
}

async function openEntry(input: Input, order: OpenOrder): Promise<OperationReply<'open'>> {
  const { line, place } = order.request;
  const placeRecords: SourceRecord[] = [];
  // A citation may have more after its place, or leave out a commit's author.
  const isWanted = (own = '') =>
    place !== undefined && (`${place},`.startsWith(`${own},`) || own.startsWith(`${place} `));
  const collector: Collector = {
    place,
    bytesMax: Infinity,
    pastBytes: 0,
    add(entry) {
      const isAtPlace = () => (line === undefined ? isWanted(entry.place) : entry.line === line);
      if (placeRecords.length < entriesMax && isAtPlace()) {
        placeRecords.push(toRecord(entry));
      }
      if (placeRecords.length > 0) collector.needles = [];
    },
    finish: () => placeRecords,
  };

  const { read, gaps } = await scanWith(collector, {}, { ...order, gaps: [], inputs: [input] });
  const records: SourceRecord[] = [];
  for (const record of placeRecords) {
    const text = await maskCredentials(record.text, unmaskFor(record, order));
    for (const part of text.split('\n')) records.push({ ...record, text: clip(part) });
  }
  return { records, coverage: toCoverage(read, placeRecords.length > 0 ? [] : gaps) };
}
