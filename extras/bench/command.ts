/** `ampmesh bench <name>`: runs a benchmark and reports whether its targets are met. */
import Table from 'cli-table3';
import { type Command, Option } from 'commander';
import { exitCodes } from '../../cli/terminal/exit.ts';
import { block, json, note, print } from '../../cli/terminal/screen.ts';
import { AmpError } from '../../protocol/errors.ts';
import { countOf } from '../../protocol/formatting/count-of.ts';
import { suggest } from '../../protocol/formatting/suggest.ts';
import { type BenchFlags, type BenchSize, benches, benchSizes } from './index.ts';
import type { BenchGoal, BenchReport } from './report.ts';

interface Flags {
  readonly json?: boolean;
  readonly size: BenchSize;
  readonly data?: string;
  readonly release?: string;
  readonly part?: string;
  readonly plot?: string;
  readonly examples?: string | true;
}

export function addCommand(program: Command): void {
  const names = Object.keys(benches);
  program
    .command('bench')
    .argument('<name>', names.join(', '))
    .summary('run a benchmark on this machine')
    .addHelpText(
      'before',
      `Examples:
  ampmesh bench teams              a table
  ampmesh bench teams --json       one line of JSON, last; exit code 99 when a goal is missed
`,
    )
    .addHelpText(
      'after',
      `\nBenchmarks:\n${names.map((name) => `  ${name.padEnd(16)} ${benches[name]!.about}`).join('\n')}\n`,
    )
    .option(
      '--data <folder>',
      'folder with labelled data for the benchmarks "discovery" and "recorded", with files for "masking", with Temporal\'s SDK installed for "batches", or a Python environment with the gateways of "llm-calls"',
    )
    .addOption(
      new Option('--size <size>', 'size of the workload. "tiny" only checks that the benchmark works')
        .choices(benchSizes)
        .default('normal'),
    )
    .option(
      '--examples [file]',
      'file with example requests that describe each agent in the benchmark "discovery" (default: examples.jsonl in the --data folder)',
    )
    .option(
      '--release <folder>',
      'clone or installed package of another release, which the benchmarks "teams" and "llm-calls" measure in the same run',
    )
    .option(
      '--part <names>',
      'parts of the benchmarks "llm-calls", "operations", "pool", "recorded" and "stepped" to run, separated by commas (default: all)',
    )
    .option('--plot <file>', 'SVG file for the plot of the benchmark "pool"')
    .option('--json', 'print the result as JSON on the last line')
    .action(runBench);
}

async function runBench(name: string, flags: Flags): Promise<void> {
  const bench = Object.hasOwn(benches, name) ? benches[name] : undefined;
  if (bench === undefined) {
    const names = Object.keys(benches);
    throw new AmpError('AMP-1502', `There is no benchmark "${name}".${suggest(name, names)}`, { name });
  }
  const given: BenchFlags = {
    size: flags.size,
    data: flags.data,
    release: flags.release,
    part: flags.part,
    plot: flags.plot,
    examples: flags.examples,
    progress: (line) => note(line),
  };
  const report = await bench.run(given);
  print(flags.json === true ? json(report) : block(renderReport(report)));
  // The goals apply to the normal size.
  if (flags.size !== 'tiny' && report.goals.some((goal) => !goal.ok)) process.exitCode = exitCodes.threshold;
}

/** Figures and goals as two tables. */
export function renderReport({ bench, machine, figures, goals }: BenchReport): string {
  const style = { head: [], border: [], compact: true };
  const measured = new Table({ head: ['figure', 'value'], colAligns: ['left', 'right'], style });
  for (const [name, value] of Object.entries(figures)) measured.push([name, formatNumber(value)]);
  const judged = new Table({ head: ['goal', 'value', 'bound', ''], style });
  for (const goal of goals) judged.push([goal.name, goalValue(goal), goal.goal, verdictOf(goal)]);
  const { cpu, coreCount, memoryGiB, node } = machine;
  return [
    `${bench} on ${cpu}, ${countOf(coreCount, 'core')}, ${memoryGiB} GiB, Node ${node}`,
    measured.toString(),
    judged.toString(),
  ].join('\n');
}

function goalValue(goal: BenchGoal): string {
  return goal.value === null ? '-' : formatNumber(goal.value);
}

function verdictOf(goal: BenchGoal): string {
  if (goal.skipped !== undefined) return `skipped: ${goal.skipped}`;
  return goal.ok ? 'met' : 'MISSED';
}

/** Formats a number with four significant digits. Integers are printed in full. */
function formatNumber(value: number): string {
  if (Number.isInteger(value) || Math.abs(value) >= 10_000) return Math.round(value).toLocaleString('en-US');
  return String(Number(value.toPrecision(4)));
}
