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
const quoted = String.raw`"((?:[^"\\]|\\.)*)"`;
/** Since Prometheus 3, a name may be quoted. A quoted name without a value is that of the metric. */
const labelPattern = new RegExp(String.raw`\s*(?:([A-Za-z_]\w*)|${quoted})(?:\s*=\s*${quoted})?\s*,?`, 'gy');
/** Captures a sample's value, such as `1.5e3` or `+Inf`. A timestamp and a comment may follow it. */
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

const unquote = (text: string) => text.replaceAll(/\\([n"\\])/g, (_, sign) => (sign === 'n' ? '\n' : sign));

function readSample(line: string): Row | undefined {
  let metric = /^[A-Za-z_:][\w:]*(?=[\s{])/.exec(line)?.[0];
  let rest = line.slice(metric?.length).trimStart();
  const labels = new Map<string, string>();
  if (rest.startsWith('{')) {
    let end = 1;
    for (const [pair, plainName, quotedName, text] of rest.slice(1).matchAll(labelPattern)) {
      const name = plainName ?? unquote(quotedName!);
      if (text !== undefined) labels.set(name, unquote(text));
      else if (metric === undefined && plainName === undefined) metric = name;
      else return undefined;
      end += pair.length;
    }
    rest = rest.slice(end).trimStart();
    if (!rest.startsWith('}')) return undefined;
    rest = rest.slice(1);
  }

  const value = valuePattern.exec(rest)?.[1];
  if (!metric || value === undefined) return undefined;
  // In SQL, NaN is greater than every number, so it would pass each threshold.
  return [
    metric,
    JSON.stringify(Object.fromEntries(labels)),
    /nan/i.test(value) ? null : value.replace(/^\+/, ''),
  ];
}
