/** `ampmesh traces`: the decaying traces (stigmergy) in a space, the strongest first, and leaving one. */
import type { Command } from 'commander';
import { openMemory } from '../../client.ts';
import { AmpError } from '../../protocol/errors.ts';
import { asAgent } from '../connect/as-agent.ts';
import { readSpanMs } from '../jobs/as-person.ts';
import { json, note, print, table } from '../terminal/screen.ts';
import { addMemoryFlags, askSpace, type MemoryFlags } from './memory-access.ts';

interface LeaveFlags extends MemoryFlags {
  readonly kind: string;
  readonly amount: string;
  readonly halfLife: string;
}

export function addTracesCommand(program: Command): void {
  const traces = addMemoryFlags(
    program
      .command('traces [location]')
      .summary(
        'list or leave traces. A trace is a marker for other agents, and it fades over time (stigmergy)',
      ),
  )
    .addHelpText(
      'before',
      `Examples:
  ampmesh traces --space commons
  ampmesh traces items/ --space <id> --json | jq '.[0]'
  ampmesh traces leave shop/checkout --kind help-wanted --half-life 2h
`,
    )
    .action(showTraces);
  traces
    .command('leave <location>')
    .summary('leave a trace at a location, which can be any name, such as a file path')
    .option(
      '--kind <kind>',
      'label that says what the trace means. The label may contain lower-case letters, digits and "-"',
      'attention',
    )
    .option(
      '--amount <number>',
      'amount to add to the strength of the trace. A negative number weakens the trace',
      '1',
    )
    .option(
      '--half-life <time>',
      'time in which the trace loses half of its strength, such as 30s, 2h or 7d',
      '1h',
    )
    .action((location: string, _flags: unknown, command: Command) =>
      leaveTrace(location, command.optsWithGlobals()),
    );
}

const shownMax = 1_000;

/** Prints the traces whose location starts with `location`. */
async function showTraces(location: string | undefined, flags: MemoryFlags): Promise<void> {
  const filter = { location: location ?? '', prefix: true };
  const { items } = await askSpace(flags, 'traces', { filter, limit: shownMax });
  if (items.length === shownMax) {
    note(`Only the ${shownMax} strongest traces are shown. Name a longer location to see others.`);
  }
  if (flags.json === true) return print(json(items));
  if (items.length === 0) return print('none');
  const found = items as { location: string; kind: string; amount: number; authors: string[] }[];
  const rows = found.map((trace) => [
    trace.location,
    trace.kind,
    trace.amount.toFixed(3),
    String(trace.authors.length),
  ]);
  print(table(['location', 'kind', 'strength', 'agents'], rows));
}

async function leaveTrace(location: string, flags: LeaveFlags): Promise<void> {
  const { kind, space } = flags;
  const amount = Number(flags.amount);
  if (!Number.isFinite(amount) || amount === 0) {
    throw new AmpError('AMP-1502', `--amount must be a number other than 0, not "${flags.amount}".`);
  }
  const halfLifeMs = readSpanMs('--half-life', flags.halfLife)!;
  await asAgent(flags, undefined, async (agent) => {
    const memory = openMemory(agent, space);
    await memory.deposit({ location, kind, amount, halfLifeMs });
    const strength = (await memory.sense(location)).find((mark) => mark.kind === kind)?.amount ?? 0;
    print(
      flags.json === true
        ? json({ location, kind, amount: strength })
        : `${location} ${kind}: ${strength.toFixed(3)}`,
    );
  });
}
