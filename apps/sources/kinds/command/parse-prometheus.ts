/** Reads Prometheus' text format, with one row for each sample. Timestamps and exemplars are left out. */
import type { Column } from '../../../../protocol/sources/index.ts';
import type { Row } from '../../source.ts';

/** `labels` is a JSON object. */
export const prometheusColumns: readonly Column[] = [
  { name: 'metric', type: 'VARCHAR' },
  { name: 'labels', type: 'VARCHAR' },
  { name: 'value', type: 'DOUBLE' },
];

const lineCharsMax = 65_536;
const labelPattern = /\s*([A-Za-z_]\w*)\s*=\s*"((?:[^"\\]|\\.)*)"\s*,?/gy;
const valuePattern =
  /^\s*([-+]?(?:(?:\d+(?:\.\d*)?|\.\d+)(?:e[-+]?\d+)?|Inf|NaN))(?:\s+-?[\d.]+)?(?:\s+#.*)?$/i;

/** @throws Error for a line that is neither a comment nor a sample */
export function parsePrometheus(text: string): Row[] {
  return text.split('\n').flatMap((whole, at) => {
    const line = whole.trim();
    if (line === '' || line.startsWith('#')) return [];

    const row = line.length > lineCharsMax ? undefined : readSample(line);
    if (row === undefined) throw new Error(`line ${at + 1} of its output is not a Prometheus sample`);
    return [row];
  });
}

function readSample(line: string): Row | undefined {
  const metric = /^[A-Za-z_:][\w:]*(?=[\s{])/.exec(line)?.[0];
  if (metric === undefined) return undefined;

  let rest = line.slice(metric.length).trimStart();
  const labels = new Map<string, string>();
  if (rest.startsWith('{')) {
    let end = 1;
    for (const [pair, name, escaped] of rest.slice(1).matchAll(labelPattern)) {
      labels.set(
        name!,
        escaped!.replaceAll(/\\([n"\\])/g, (_, sign) => (sign === 'n' ? '\n' : sign)),
      );
      end += pair.length;
    }
    rest = rest.slice(end).trimStart();
    if (!rest.startsWith('}')) return undefined;
    rest = rest.slice(1);
  }

  const value = valuePattern.exec(rest)?.[1];
  if (value === undefined) return undefined;
  // In SQL, NaN is greater than every number, so it would pass each threshold.
  return [
    metric,
    JSON.stringify(Object.fromEntries(labels)),
    /nan/i.test(value) ? null : value.replace(/^\+/, ''),
  ];
}
