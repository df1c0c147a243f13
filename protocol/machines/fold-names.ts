/** Writes host names as ClusterShell and Slurm do: `db02, web[01-06,09]`. */

const numbered = /^([^/]*?)(\d{1,9})([^\d/]*)$/;
const collator = new Intl.Collator('en', { numeric: true });

interface Range {
  readonly prefix: string;
  readonly suffix: string;
  readonly numbers: string[];
}

/** Shows the first `rangesMax` ranges or single names, and counts the other names. */
export function foldNames(names: readonly string[], rangesMax = 8): string {
  const ranges = listRanges([...new Set(names)].sort(collator.compare));
  const restCount = ranges.splice(rangesMax).reduce((sum, { numbers }) => sum + numbers.length, 0);

  const texts = [...Map.groupBy(ranges, formOf).values()].map((own) => {
    const { prefix, suffix } = own[0]!;
    const all = own.flatMap(({ numbers }) => numbers);
    if (all.length <= 2) return all.map((number) => `${prefix}${number}${suffix}`).join(', ');

    const spans = own.map(({ numbers }) =>
      numbers.length === 1 ? numbers[0] : `${numbers[0]}-${numbers.at(-1)}`,
    );
    return `${prefix}[${spans.join()}]${suffix}`;
  });
  return restCount === 0 ? texts.join(', ') : `${texts.join(', ')} and ${restCount} more`;
}

const formOf = ({ prefix, suffix, numbers }: Range) => JSON.stringify([prefix, suffix, numbers[0] === '']);

function listRanges(sorted: readonly string[]): Range[] {
  const ranges: Range[] = [];
  const open = new Map<string, Range>();

  for (const name of sorted) {
    const [, prefix = name, number = '', suffix = ''] = numbered.exec(name) ?? [];
    const range = { prefix, suffix, numbers: [number] };
    const earlier = open.get(formOf(range))?.numbers;
    if (earlier && String(Number(earlier.at(-1)) + 1).padStart(earlier[0]!.length, '0') === number) {
      earlier.push(number);
    } else {
      open.set(formOf(range), range);
      ranges.push(range);
    }
  }
  return ranges;
}
