/** Reads and describes undirected graphs as edge lists, the format of NetworkX, igraph and SNAP. */
import { CsvError, parse as parseCsv } from 'csv-parse/sync';
import { extent } from 'd3-array';
import { sniffDelimiter } from '../../analysis/tables/dialect.ts';
import { AmpError } from '../../protocol/errors.ts';
import { decodeSavedText } from '../../protocol/text/index.ts';
import type { AgentGraph } from '../scenario/model.ts';

/** Limits of the picture in the report. */
const drawnNodesMax = 150;
const drawnEdgesMax = 900;

/**
 * Reads one edge per line, from the columns named source and target, or else from the first two. Columns are separated
 * by spaces, tabs, commas or semicolons. Names from 0 to `agentCount - 1` are agent indices. Others are numbered in order.
 * @throws AmpError AMP-1903
 */
export function parseEdgeList(
  path: string,
  agentCount: number,
  readFile: (path: string) => Uint8Array,
): readonly (readonly [number, number])[] {
  const fail = (problem: string): never => {
    throw new AmpError('AMP-1903', `The edge list ${problem}.`, { problem });
  };
  let text = '';
  try {
    text = decodeSavedText(readFile(path));
  } catch (error) {
    fail(`${path} cannot be read: ${error instanceof Error ? error.message : String(error)}`);
  }
  const rows = splitRows(text, (line) => fail(`${path}:${line} has an unclosed quote`));
  const [first = [], ...rest] = rows.map(({ cells }) => cells);
  const columns = findNamedColumns(first);
  const isHeader = columns !== undefined || isAboveNumbers(first, rest);
  if (columns === undefined && (isHeader ? first.filter(Boolean).length > 2 : isLoneEdge(first, rest))) {
    fail(
      `${path} seems to begin with a header (${first.join(', ')}). Name the two node columns "source" and "target"`,
    );
  }
  const edges = rows.slice(isHeader ? 1 : 0).map(({ line, cells }) => {
    const ends = (columns ?? [0, 1]).map((column) => cells[column] ?? '');
    return ends.includes('') ? fail(`${path}:${line} does not name two nodes`) : ends;
  });
  const names = [...new Set(edges.flat())];
  if (names.length === 0) fail(`${path} has no edges`);
  if (names.length > agentCount) fail(`${path} has ${names.length} nodes, but \`peers\` is ${agentCount}`);
  if (names.every(isNumber)) names.sort((a, b) => Number(a) - Number(b));
  const areIndices = names.every((name) => isNumber(name) && Number(name) < agentCount);
  const indices = new Map(names.map((name, at) => [name, areIndices ? Number(name) : at]));
  return edges.map(([a, b]) => [indices.get(a!)!, indices.get(b!)!]);
}

/** Counts the distinct nodes of an edge list. @throws AmpError AMP-1903 */
export function countNodes(path: string, readFile: (path: string) => Uint8Array): number {
  return new Set(parseEdgeList(path, Number.POSITIVE_INFINITY, readFile).flat()).size;
}

/** Returns the cells of each line that is neither blank nor a comment. A quoted cell must end on its own line. */
function splitRows(text: string, failAt: (line: number) => never) {
  const lines = text
    .split(/\r\n?|\n/)
    .flatMap((content, at) => (/^[\s,;]*([#%]|$)/.test(content) ? [] : { line: at + 1, content }));
  // NetworkX writes an edge's attributes in braces.
  const bare = (lines[0]?.content ?? '').replace(/"[^"]*"|\{.*/g, '');
  const sniffed = sniffDelimiter(bare, ['\t', ';', ',']);
  const delimiter = bare.includes(sniffed) ? sniffed : ' ';
  const table = lines.map(({ content }) => content).join('\n');
  const isSpaced = delimiter === ' ';
  let records: (string | null)[][];
  try {
    records = parseCsv(isSpaced ? table.replaceAll('\t', ' ') : table, {
      delimiter,
      record_delimiter: '\n',
      trim: true,
      relax_quotes: true,
      relax_column_count: true,
      // Several spaces are one separator.
      cast: isSpaced && ((cell, { quoting }) => (cell === '' && !quoting ? null : cell)),
    });
  } catch (error) {
    if (!(error instanceof CsvError)) throw error;
    return failAt(lines[Number(error.records)]!.line);
  }
  return records.map((record, at) => {
    const { line, content } = lines[at]!;
    const cells = record.filter((cell) => cell !== null);
    // `relax_quotes` keeps the opening quote of a malformed cell. A valid cell needs three quotes to begin with one.
    const isOpen = (cell: string) =>
      cell.includes('\n') || (cell.startsWith('"') && !content.includes('"""'));
    return cells.some(isOpen) ? failAt(line) : { line, cells };
  });
}

function isNumber(name: string): boolean {
  return /^\d+$/.test(name);
}

function findNamedColumns(header: readonly string[]): readonly number[] | undefined {
  const columns = [/^(source|from)$/i, /^(target|to)$/i].map((name) =>
    header.findIndex((cell) => name.test(cell)),
  );
  return columns.includes(-1) ? undefined : columns;
}

function isAboveNumbers(first: readonly string[], rest: readonly (readonly string[])[]): boolean {
  const isNumeric = (cells: readonly string[]) => cells.slice(0, 2).every(isNumber);
  return !first.slice(0, 2).some(isNumber) && rest.length > 0 && rest.every(isNumeric);
}

/** Whether the first line's names occur nowhere else, although other names repeat. That is typical of a header. */
function isLoneEdge(first: readonly string[], rest: readonly (readonly string[])[]): boolean {
  const others = new Set(rest.flatMap((cells) => cells.slice(0, 2)));
  return (
    others.size < 2 * rest.length && first.slice(0, 2).every((name) => !isNumber(name) && !others.has(name))
  );
}

/** Returns the degrees, the edge list as CSV, and a picture of the agents nearest to agent 0. */
export function describeGraph(neighbours: readonly (readonly number[])[]): {
  graph: AgentGraph;
  edgeList: string;
} {
  const lines = neighbours.flatMap((others, a) => others.filter((b) => a < b).map((b) => `${a},${b}\n`));
  const [minDegree = 0, maxDegree = 0] = extent(neighbours, ({ length }) => length);
  const shown = new Set(neighbours.length <= drawnNodesMax ? neighbours.keys() : [0]);
  for (const agent of shown) {
    for (const other of neighbours[agent]!) if (shown.size < drawnNodesMax) shown.add(other);
  }
  const edges = [...shown].flatMap((a) =>
    neighbours[a]!.filter((b) => a < b && shown.has(b)).map((b) => `${a}-${b}`),
  );
  return {
    graph: {
      agentCount: neighbours.length,
      meanDegree: (2 * lines.length) / neighbours.length,
      minDegree,
      maxDegree,
      drawnAgents: [...shown].join(' '),
      drawnEdges: edges.slice(0, drawnEdgesMax).join(' '),
    },
    edgeList: `source,target\n${lines.join('')}`,
  };
}
