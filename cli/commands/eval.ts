/** `ampmesh eval`: compares one LLM call, a vote and a team on questions with known answers. */

import { mkdirSync, readdirSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import type { Command } from 'commander';
import { resolveModel, toDirectChoice } from '../../apps/llm/agent-file/local-model.ts';
import { listModels, readAgentFile, readModelKey } from '../../apps/llm/agent-file/read-agent-file.ts';
import { openModel } from '../../apps/llm/providers/open-model.ts';
import { readCases } from '../../apps/scores/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import { countOf } from '../../protocol/formatting/count-of.ts';
import { oneLine } from '../../protocol/models/fence.ts';
import { openRecording } from '../eval/recorded-model.ts';
import { plotEval, runEval, type StrategySummary, summariseEval } from '../eval/run-eval.ts';
import { tabulateScores } from '../eval/score-table.ts';
import { exitCodes } from '../terminal/exit.ts';
import { json, note, print } from '../terminal/screen.ts';

interface EvalFlags {
  readonly model?: string;
  readonly url?: string;
  readonly agent?: string;
  readonly temperature?: string;
  readonly strategy?: string;
  readonly limit?: string;
  readonly append?: string;
  readonly record?: string;
  readonly replay?: string;
  readonly out: string;
  readonly json?: boolean;
}

export function addEvalCommand(program: Command): void {
  program
    .command('eval <cases>')
    .summary('compare the accuracy of three strategies: one LLM call, a vote, and a team of agents')
    .addHelpText(
      'before',
      `Examples:
  ampmesh eval examples/eval/simple.yaml --url http://127.0.0.1:11434/v1 --model qwen3 --strategy one,team:4,vote:5
  ampmesh eval examples/company/cases.yaml --agent writer.yaml --strategy owners
  ampmesh eval ./hotpot --agent writer.yaml --limit 20 --record calls.jsonl

CASES is a YAML list of { ask, expect, avoid, answers, facts, attach }, a JSON Lines file of { question, answers, sources },
a folder with questions.jsonl, or a table with the columns text and label. A reply is right if its final answer is.
Strategies: one (a plain call), facts (a plain call with all facts), vote:N (N agents vote), team:N (N agents; each fact
is known to one of them), owners (an agent for each folder beside the cases), owner:N (only the N-th).
Each strategy is compared with the first one.
`,
    )
    .option('--url <url>', 'URL of an OpenAI-compatible model server')
    .option('--model <name>', 'name of the model to use on the server that --url names')
    .option(
      '--agent <file>',
      'use the LLM that this agent file specifies. You then do not need --url and --model',
    )
    .option(
      '--temperature <number>',
      "sampling temperature (default: the value in the agent file, or the server's default)",
    )
    .option(
      '--strategy <names>',
      'strategies to compare, separated by commas. The default is "one,team": one LLM call and a team. If the test cases contain facts, the default also includes the strategy "facts", which gives all of those facts to one LLM call',
    )
    .option('--limit <count>', 'use only this many questions from the start of the file')
    .option('--append <text>', 'text to append to every question, such as "Answer in one short sentence."')
    .option(
      '--record <file>',
      'save each LLM request and its reply to this file. If the file already contains a request, the saved reply is reused',
    )
    .option(
      '--replay <file>',
      'do not call an LLM. Read the replies from this file, which an earlier run with --record wrote',
    )
    .option('--out <folder>', 'folder for answers.jsonl and eval.svg', 'ampmesh-eval')
    .option('--json', 'print JSON')
    .action(evaluate);
}

async function evaluate(path: string, flags: EvalFlags): Promise<void> {
  const limit = Number(flags.limit ?? Number.MAX_SAFE_INTEGER);
  if (!Number.isInteger(limit) || limit < 1) {
    throw new AmpError('AMP-1502', '--limit must be a whole number above zero.');
  }
  const cases = (await readCases(path, note)).slice(0, limit).map((example) => ({
    ...example,
    ask: flags.append === undefined ? example.ask : `${example.ask} ${flags.append}`,
  }));
  if (cases.length === 0) throw new AmpError('AMP-1502', `${path} has no cases.`);
  const strategies =
    flags.strategy ?? (cases.some(({ facts }) => facts.length > 0) ? 'facts,one,team' : 'one,team');
  const choice = await chooseModel(flags);
  const model =
    flags.replay === undefined
      ? await openModel(choice, readModelKey(choice, flags.agent ?? '.'))
      : undefined;
  const { modelOf, used } = openRecording(
    flags.replay ?? flags.record,
    model,
    `${choice.name} ${choice.temperature}`,
  );
  mkdirSync(flags.out, { recursive: true });
  const answers = await runEval({
    cases,
    strategies: [...new Set(strategies.split(',').map((name) => name.trim()))],
    owners: listOwnerFolders(path),
    modelFor: (caller) => ({ ...choice, call: modelOf(caller) }),
    used,
    onAnswer: ({ strategy, isRight, answer, end }, number) =>
      note(
        `${strategy} ${number}/${cases.length} ${isRight ? 'right' : 'wrong'}: ${oneLine(answer || end, 100)}`,
      ),
  });
  const summaries = summariseEval(answers);
  const files = [join(flags.out, 'answers.jsonl'), join(flags.out, 'eval.svg')] as const;
  writeFileSync(files[0], answers.map((answer) => `${JSON.stringify(answer)}\n`).join(''));
  writeFileSync(files[1], plotEval(summaries));
  if (flags.json === true) print(json({ model: choice.name, strategies: summaries, files }));
  else print(tabulate(summaries), ...files);
  const failed = answers.filter(({ answer }) => answer === '');
  if (failed.length === 0) return;
  note(
    `${failed.length} of ${countOf(answers.length, 'run')} gave no answer and count as wrong. The first: ${failed[0]!.end}`,
  );
  process.exitCode = exitCodes.failure;
}

async function chooseModel({ agent, url, model: name, temperature }: EvalFlags) {
  if (agent === undefined && (url === undefined || name === undefined)) {
    throw new AmpError('AMP-1502', 'Name the model: --url and --model, or --agent FILE.');
  }
  const text = agent === undefined ? JSON.stringify({ can: 'Answers', model: { url, name } }) : undefined;
  const choice = await toDirectChoice(
    listModels(await resolveModel(readAgentFile(agent ?? 'flags.yaml', text)))[0]!,
  );
  if (temperature === undefined) return choice;
  const isInRange = Number(temperature) >= 0 && Number(temperature) <= 2;
  if (!isInRange) throw new AmpError('AMP-1502', '--temperature must be from 0 to 2.');
  return { ...choice, temperature: Number(temperature) };
}

function tabulate(summaries: readonly StrategySummary[]) {
  return tabulateScores('strategy', summaries, ({ tokens, calls, callsMax, latencyMs, notComplete }) => ({
    tokens: tokens.toFixed(0),
    'calls (most)': `${calls.toFixed(1)} (${callsMax})`,
    'median time': `${(latencyMs / 1_000).toFixed(1)} s`,
    'not complete': notComplete,
  }));
}

/** The folders `owner-*` beside the cases, in the order of their numbers. Without any, every folder there counts. */
function listOwnerFolders(path: string): readonly string[] {
  const folder = statSync(path).isDirectory() ? path : dirname(path);
  const all = readdirSync(folder, { withFileTypes: true }).filter(
    (entry) => entry.isDirectory() && !/^(\.|ampmesh-eval$)/.test(entry.name),
  );
  const owners = all.filter(({ name }) => name.startsWith('owner-'));
  return (owners.length > 0 ? owners : all)
    .map(({ name }) => resolve(folder, name))
    .sort((a, b) => a.localeCompare(b, 'en', { numeric: true }));
}
