/** Reads lines of text, JSON Lines and JSON arrays. */
import { parseJsonExactly } from '../../protocol/json.ts';
import { limits } from '../../protocol/limits.ts';
import { type DataRow, type Dataset, refuse } from './dataset.ts';
import { type TextStream, wholeBytesMax } from './stream-text.ts';

/** Empty lines are skipped. */
export function readLines(name: string, { chunks }: TextStream, isJson: boolean): Dataset {
  const todo = 'Write one value on each line, such as {"NAME": "value"}, or give a table.';

  async function* listRows(): AsyncGenerator<DataRow> {
    let number = 0;
    for await (const lines of splitLines(name, chunks)) {
      for (const line of lines) {
        number += 1;
        if (line.trim() === '') continue;
        yield { number, value: isJson ? parseRow(line, `Line ${number} of ${name}`, todo) : line };
      }
    }
  }
  return { name, unit: 'Line', rows: listRows() };
}

/** Many data sets name their JSON Lines `.json`, so only a file that begins with a bracket is an array. */
export function readJson(name: string, text: TextStream): Dataset {
  if (!text.start.trimStart().startsWith('[')) return readLines(name, text, true);

  async function* listRows(): AsyncGenerator<DataRow> {
    let whole = '';
    for await (const chunk of text.chunks) {
      whole += chunk;
      if (whole.length > wholeBytesMax) {
        refuse(`${name} is larger than ${wholeBytesMax / 2 ** 20} MiB.`, 'Save it as JSON Lines.');
      }
    }
    const items = parseRow(whole, name, 'If it has one value on each line, name it .jsonl.') as unknown[];
    for (const [at, value] of items.entries()) yield { number: at + 1, value };
  }
  return { name, unit: 'Item', rows: listRows() };
}

/** Python and DuckDB write `NaN` and `Infinity`. Both become infinite here, which is an error only in a field that is used. */
export function parseRow(text: string, place: string, todo?: string): unknown {
  const replace = (part: string) => (part.startsWith('"') ? part : '1e999');
  const hasWord = /NaN|Infinity/.test(text);
  try {
    return parseJsonExactly(
      hasWord ? text.replaceAll(/"[^"\\]*(?:\\.[^"\\]*)*"|NaN|Infinity/g, replace) : text,
    );
  } catch (cause) {
    return refuse(`${place} is not JSON: ${(cause as Error).message}.`, todo, cause);
  }
}

async function* splitLines(name: string, chunks: AsyncIterable<string>): AsyncGenerator<readonly string[]> {
  let open = '';
  let isAfterReturn = false;

  for await (const chunk of chunks) {
    if (chunk === '') continue;
    const lines = chunk.slice(Number(isAfterReturn && chunk.startsWith('\n'))).split(/\r\n?|\n/);
    isAfterReturn = chunk.endsWith('\r');
    lines[0] = open + lines[0];
    open = lines.pop()!;
    if (open.length > limits.longBytesMax) {
      refuse(`A line of ${name} is longer than ${limits.longBytesMax / 2 ** 20} MiB.`);
    }
    yield lines;
  }
  yield [open];
}
