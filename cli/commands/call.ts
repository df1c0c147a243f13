/** `ampmesh call`, which is also `ampmesh tools call`. */
import { type Command, Option } from 'commander';
import type { CallToolInit } from '../../client/tools/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import { withAgent } from '../connect/with-agent.ts';
import { addNodeFlags } from '../flags/node-flags.ts';
import type { BatchFlags } from '../runs/call-each.ts';
import type { SkillFlags } from '../runs/call-skill.ts';
import { exitCodes } from '../terminal/exit.ts';
import { block, json, note, print } from '../terminal/screen.ts';

type CallFlags = SkillFlags & Partial<BatchFlags>;

const examples = `Examples:
  ampmesh call classify '{"text": "The printer is down"}'
  ampmesh call chat Hello --key ada
  ampmesh call tickets/create '{"title": "Printer"}'         a shared tool
  ampmesh call classify --each tickets.csv --name night --budget cost=20 --out results.csv
  ampmesh call dialogue --each 'seeds/*.parquet' --name large --out dialogues/ --detach
`;

const batchOnly = [
  'name',
  'budget',
  'concurrency',
  'out',
  'cron',
  'timezone',
  'force',
  'column',
  'keep',
  'format',
  'encoding',
  'repeat',
  'reuse',
  'shardSize',
  'skipNull',
] as const;
const singleOnly = ['delay', 'idempotencyKey', 'user', 'showTexts', 'answer'] as const;

export function addCallCommand(parent: Command): void {
  addNodeFlags(parent.command('call'))
    .argument('<skill>', 'the name of a skill, or SERVER/NAME for a shared tool')
    .argument('[input]', 'a JSON object, or the text for a skill without an input schema')
    .option(
      '--key <key>',
      'for a skill with state: the key whose state it gets. With --each: the column that has it',
    )
    .option('--delay <time>', 'with --key: begin after this time, such as 30s or 2d')
    .option('--idempotency-key <text>', 'with --key: a repetition gets the outcome of the first call')
    .option(
      '--detach',
      'with --key or --each: print the id as soon as the work is stored. The service of this machine then writes --out',
    )
    .option(
      '--timeout <time>',
      'deadline for a skill (default: 60s, or 10m with --each, not counting long waits)',
    )
    .option('--agent <name>', 'the agent that takes the call (default: any that has the skill)')
    .option('--environment <name>', 'environment of the skill, such as staging')
    .option('--user <id>', 'the end user, for a skill with usersFrom')
    .option('--show-texts', 'let OpenTelemetry spans hold the inputs, prompts and outputs of this call')
    .option('--answer <text...>', 'answer the skill’s questions in turn (default: ask in the terminal)')
    .optionsGroup('Batches:')
    .option(
      '--each <path>',
      'call the skill for each row of a table, each item of a JSON array, or each line of a file. Give a file, a folder, a quoted pattern, or - for stdin',
    )
    .option('--name <name>', 'name of the batch. The same command again follows it, and starts nothing')
    .option('--budget <limits>', 'for all its LLM calls, such as cost=20 or calls=500,tokens=900000')
    .option(
      '--concurrency <count>',
      'inputs that run at once (default: 16, and on local shared models as many as fill them)',
    )
    .option(
      '--out <path>',
      'write the results in the order of the inputs, as .csv, .jsonl, .xlsx or .parquet (default: stdout). With a folder, it takes any number of inputs, and writes a .jsonl file for each shard',
    )
    .option('--skip-null', 'leave out the results whose output is null')
    .option('--shard-size <count>', 'with a folder as --out: the most inputs of one shard (default: 10000)')
    .option(
      '--cron <pattern>',
      'start it at these times instead of now, such as "0 2 * * *". It needs --name',
    )
    .option('--timezone <zone>', 'time zone of --cron, such as Europe/Berlin (default: UTC)')
    .option('--force', 'with --cron: accept that a skill with effects acts on the same inputs each time')
    .option('--column <name>', 'the column that has the whole input. Name a nested field as in output.text')
    .option(
      '--keep <columns>',
      'columns that appear in the results although the skill does not take them, such as an id',
    )
    .option('--repeat <count>', 'call the skill this often for each input (default: 1)')
    .option(
      '--reuse <run>',
      'take the done results of this earlier batch, and run only the other inputs. You vouch that the code is unchanged',
    )
    .addOption(
      new Option('--format <name>', 'format of stdin, or of a file with another ending').choices([
        'csv',
        'tsv',
        'jsonl',
        'json',
        'text',
        'xlsx',
      ]),
    )
    .option('--encoding <name>', 'encoding of a file that is not Unicode, such as windows-1252')
    .summary('call a skill or a shared tool, once or for each input of a file')
    .addHelpText('before', examples)
    .allowExcessArguments()
    .action(async (id: string, text: string | undefined, flags: CallFlags, { args }: Command) => {
      const { each } = flags;
      checkInputWords(args.slice(1), each);

      const stray = (each === undefined ? batchOnly : singleOnly).find((name) => flags[name] !== undefined);
      const flag = stray?.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
      if (flag !== undefined) {
        throw new AmpError(
          'AMP-1502',
          `--${flag} ${each === undefined ? 'needs' : 'cannot be combined with'} --each.`,
        );
      }
      if (flags.agent !== undefined && (each ?? flags.key) !== undefined) {
        throw new AmpError('AMP-1502', '--agent cannot be combined with --each or --key.');
      }
      if (each === undefined) return callOnce(id, text, flags);
      return (await import('../runs/call-each.ts')).callEach(id, { ...flags, each });
    });
}

/** A shell splits an unquoted input at its spaces, and replaces an unquoted pattern with the names of its files. */
function checkInputWords(words: readonly string[], each: string | undefined): void {
  if (each !== undefined && words.length > 0) {
    const what = `With --each, the inputs come from one path, but "${words[0]}" stands beside "${each}".`;
    const todo = "Put a pattern in quotes, as in --each 'seeds/*.parquet', or give the folder.";
    throw new AmpError('AMP-1502', what, {}, undefined, todo);
  }
  if (words.length > 1) {
    const what = `A call takes one input, but got ${words.length} words.`;
    throw new AmpError('AMP-1502', what, {}, undefined, 'Put the input in quotes.');
  }
}

async function callOnce(id: string, text: string | undefined, flags: SkillFlags): Promise<void> {
  const cancelled = new AbortController();
  const reason = flags.key === undefined ? 'The call was cancelled.' : 'The command was interrupted.';
  for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => cancelled.abort(new Error(reason)));

  const { key, delay, idempotencyKey, detach, timeout, environment, user, showTexts } = flags;
  const hasCallFlags =
    (key ?? delay ?? idempotencyKey ?? detach ?? timeout ?? environment ?? user ?? showTexts) !== undefined;
  if (!id.includes('/') || hasCallFlags) {
    return (await import('../runs/call-skill.ts')).callSkill(id, text, flags, cancelled.signal);
  }

  const input = await (async () => JSON.parse(text ?? '{}'))().catch(() => undefined);
  if (typeof input !== 'object' || input === null || Array.isArray(input)) {
    throw new AmpError(
      'AMP-1502',
      `The arguments must be a JSON object, such as '{"NAME": "value"}'. To send plain text to a skill, name it without its agent.`,
    );
  }
  await withAgent(flags, async (agent) => {
    const { callTool, toText } = await import('../../client/tools/index.ts');
    const send = (trace?: CallToolInit) =>
      callTool(agent, id, input, {
        ...trace,
        signal: cancelled.signal,
        onProgress: ({ message, progress, total }) =>
          note(message ?? `${progress}${total === undefined ? '' : ` of ${total}`}`),
      });

    const onQuestion = (await import('../terminal/ask-in-terminal.ts')).openTerminalQuestions(flags.answer);
    const result = onQuestion
      ? await (await import('../../client/define/index.ts')).whileListening(
          agent,
          { onQuestion, hint: note },
          send,
        )
      : await send();
    print(flags.json === true ? json(result) : block(toText(result)));
    if (result.isError === true) process.exitCode = exitCodes.failure;
  });
}
