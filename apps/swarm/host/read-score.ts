/** Reads the score from a scorer's output. */
import { stripVTControlCharacters } from 'node:util';
import { oneLine } from '../../../protocol/models/fence.ts';

export interface ReadScore {
  readonly score: number;
  /** The text around the number, which is `#` there. It must be the same for all attempts. */
  readonly label: string;
  /** The text that was read. */
  readonly line: string;
}

const number = String.raw`[-+]?(?:\d+\.?\d*|\.\d+)(?:e[-+]?\d+)?`;
/** Digits inside a name, as in "p95", are no number. */
const numberPattern = new RegExp(String.raw`(?<![\w.])${number}`, 'gi');
/** NumPy prints `np.float64(1.5)`, PyTorch `tensor(1.5)`, and JSON may quote the number. */
const wrapper = String.raw`[\w.]+\(|["']`;
/** "1,200" and "1:30" are no numbers. */
const numberEnd = String.raw`(?![\d.]|[,:]\d)`;
const unit = String.raw`(?:[nµμum]?s|sec|min|h|[kmgt]i?b|%)(?![\w:=])`;
const valuePattern = new RegExp(`^(?:${wrapper})?(${number})${numberEnd} ?(${unit})?`, 'i');

const linesOf = (output: string) =>
  stripVTControlCharacters(output)
    .trim()
    .split(/[\r\n]/);

export const lastLineOf = (output: string) => linesOf(output).at(-1)!;

/** @throws Error unless exactly one number is meant, because a guess could optimize the wrong one */
export function readScore(stdout: string, metric?: string): ReadScore {
  if (metric !== undefined) {
    const found = findMetric(stdout, metric);
    if (found === undefined) {
      throw new Error(`Its stdout has no metric "${metric}".${suggestMetrics(stdout)}`);
    }
    return found;
  }
  const line = lastLineOf(stdout);
  const numbers = line.match(numberPattern) ?? [];
  if (numbers.length === 1) {
    return {
      score: Number(numbers[0]),
      label: line.replace(numberPattern, '#').replaceAll(/\s+/g, ' ').trim(),
      line,
    };
  }
  throw new Error(
    `The last line of its stdout must have exactly one number, but is ${JSON.stringify(oneLine(line, 200))}.${suggestMetrics(stdout)}`,
  );
}

/** The last value of a metric, in JSON or as `name: value` or `name=value`. @throws Error if that is no number */
export function findMetric(stdout: string, metric: string): ReadScore | undefined {
  const name = RegExp.escape(metric);
  // "val loss: 1" is not the metric "loss", but "step 5 loss: 1" and "phase=val loss=1" are.
  const pattern = new RegExp(
    String.raw`(?:(?<=^|[,;:|{([]|\d\w{0,3}\s|\s\s)\s?["']?${name}["']?\s*[:=]|\s${name}=)\s*`,
    'g',
  );
  const lines = linesOf(stdout);
  for (let at = lines.length - 1; at >= 0; at -= 1) {
    const line = lines[at]!;
    const fields = readFields(line === '}' ? lines.slice(lines.lastIndexOf('{', at), at + 1).join('') : line);
    let values: string[];
    if (fields?.has(metric)) {
      values = [fields.get(metric)!];
    } else if (fields === undefined) {
      values = [...line.matchAll(pattern)].map((match) => line.slice(match.index + match[0].length));
    } else {
      values = [...fields].flatMap(([path, value]) => (path.endsWith(`.${metric}`) ? value : []));
    }

    if (values.length === 0) continue;
    if (values.length > 1) {
      throw new Error(`Its stdout has "${metric}" several times in one place.${suggestMetrics(stdout)}`);
    }
    const [, value, unit] = valuePattern.exec(values[0]!) ?? [];
    if (value === undefined) {
      throw new Error(`The metric "${metric}" is no number: ${oneLine(values[0]!, 60)}`);
    }
    const textOf = (shown: string) => `${metric}: ${shown} ${unit ?? ''}`.trim();
    return { score: Number(value), label: textOf('#'), line: textOf(value) };
  }
  return undefined;
}

/** The values of a JSON object by their dotted paths. */
function readFields(text: string): Map<string, string> | undefined {
  const flatten = (value: unknown, path: string): [string, string][] =>
    typeof value === 'object' && value !== null
      ? Object.entries(value).flatMap(([key, inner]) => flatten(inner, path ? `${path}.${key}` : key))
      : [[path, String(value)]];
  try {
    return text.startsWith('{') ? new Map(flatten(JSON.parse(text), '')) : undefined;
  } catch {
    // Python's dictionaries look like JSON, and are read as text.
    return undefined;
  }
}

/** The names that the end of an output gives to numbers. */
export function listMetrics(stdout: string): string[] {
  const names = linesOf(stdout)
    .slice(-30)
    .flatMap((line) => {
      // Captures each name that has a number, as in `loss=0.3`, `"loss": 0.3` or `loss=tensor(0.3)`.
      const named = line.matchAll(/([a-z_][\w./-]{0,60})["']?\s*[:=]\s*(?:[\w.]+\()?[-+.]?\d/gi);
      return [...(readFields(line)?.keys() ?? named.map((match) => match[1]!))];
    });
  return [...new Set(names)];
}

function suggestMetrics(stdout: string): string {
  const names = listMetrics(stdout);
  return names.length === 0 ? '' : ` --metric can name one of: ${oneLine(names.join(', '), 200)}.`;
}
