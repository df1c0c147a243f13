/** `ampmesh decisions`: lists a node's votes and their outcomes, and saves their certificates. */
import { writeFileSync } from 'node:fs';
import type { Command } from 'commander';
import { readView } from '../../node/local/node-client.ts';
import type { DecisionOutcome, VoterChoice } from '../../node/runtime/decisions/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import { printableLine } from '../../protocol/formatting/printable.ts';
import type { NodeChoice } from '../connect/find-nodes.ts';
import { findNodes } from '../connect/find-nodes.ts';
import { addNodeFlags } from '../flags/node-flags.ts';
import { json, note, print, table } from '../terminal/screen.ts';
import { addDecideAskCommand } from './decide-ask.ts';

interface DecisionFlags extends NodeChoice {
  readonly certificate?: string;
}

export function addDecideCommand(program: Command): void {
  const decisions = program
    .command('decisions [id]')
    .summary('list the votes that a node knows about and their results, or start a vote')
    .addHelpText(
      'before',
      `Examples:
  ampmesh decisions
  ampmesh decisions 01890a5d        who voted how
  ampmesh decisions 01890a5d --certificate diagnosis.json
  ampmesh certificate verify diagnosis.json
  ampmesh decisions ask "Deploy on Friday?" --option yes --option no --who "releases software" --tier tactical
`,
    )
    .option('--certificate <file>', 'write the certificate (the signed result) of this decision to a file')
    .action(runCommand);
  addDecideAskCommand(addNodeFlags(decisions));
}

type Listed = Partial<DecisionOutcome> &
  Pick<DecisionOutcome, 'decision' | 'outcome'> & {
    readonly ballots: readonly VoterChoice[];
  };

async function runCommand(id: string | undefined, flags: DecisionFlags): Promise<void> {
  const all = await readView<readonly Listed[]>(findNodes(flags, 'operator')[0]!, '/decisions');
  const shown = id === undefined ? all : all.filter((decision) => decision.decision.startsWith(id));
  if (flags.certificate !== undefined) writeCertificate(shown, flags.certificate);
  if (flags.json === true) return print(json(shown));
  const rows = shown.map(({ decision, rule, question, outcome, level }) => [
    decision,
    rule ?? '',
    printableLine(question ?? '', 300),
    level === undefined ? outcome : `${outcome} (${level})`,
  ]);
  print(table(['decision', 'rule', 'question', 'outcome'], rows));
  if (id !== undefined && shown.length === 1) {
    printBallots(shown[0]!);
  } else if (id !== undefined) {
    note(`${shown.length} decisions on this node have an id that begins with ${id}.`);
  }
}

function printBallots({ ballots, outcome, reason }: Listed): void {
  const uncounted = outcome === 'open' ? 'not yet' : 'no';
  const rows = ballots.map(({ voter, name, choice, isCounted }) => [
    name ?? voter,
    choice === undefined ? '(no ballot)' : choice.join(', ') || '(abstains)',
    isCounted ? 'yes' : uncounted,
  ]);
  print('', table(['voter', 'choice', 'counted'], rows.sort()));
  if (reason !== undefined) print('', `Reason: ${reason}`);
}

function writeCertificate(shown: readonly Listed[], file: string): void {
  const [only] = shown;
  if (shown.length !== 1 || only?.certificate === undefined) {
    throw new AmpError('AMP-1502', 'Name one decision that has ended.', { count: shown.length });
  }
  writeFileSync(file, `${JSON.stringify(only.certificate, null, 2)}\n`);
}
