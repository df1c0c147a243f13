/** `ampmesh flow`: runs workflows defined in YAML. */

import type { Command } from 'commander';
import { openRuns } from '../../apps/runs/index.ts';
import {
  describeFlowState,
  describeListedRun,
  type FlowShown,
  type Flows,
  openFlows,
} from '../../apps/workflows/index.ts';
import type { Agent } from '../../client/connection/index.ts';
import type { QueueInit } from '../../client/queue/index.ts';
import { AmpError, isErrorNamed } from '../../protocol/errors.ts';
import type { TaskRecord } from '../../protocol/queue/task-record.ts';
import { addPersonCommand, asPerson } from '../jobs/as-person.ts';
import { showMoment } from '../jobs/show-task.ts';
import { exitCodes } from '../terminal/exit.ts';
import { command, json, note, print, table } from '../terminal/screen.ts';
import {
  checkFlowFile,
  type FlowFlags,
  planFlowFile,
  printPlans,
  printSuggestion,
  runFlowFile,
  showOrSetRules,
} from '../workflows/file-commands.ts';
import { deliverFlow, followFlow } from '../workflows/follow-flow.ts';
import { saveMethod } from '../workflows/methods.ts';
import { readSetFlags } from '../workflows/read-flow-file.ts';
import { showRun } from '../workflows/run-history.ts';
import { describeFlowQuestion } from '../workflows/show-flow.ts';

interface AboutRun {
  readonly agent: Agent;
  readonly flows: Flows;
  readonly shown: FlowShown;
  readonly owner: string | undefined;
  /** The argument after the run's id. */
  readonly word: string | undefined;
  readonly flags: FlowFlags & { readonly option?: string; readonly reason?: string };
}

const examples = `Examples:
  ampmesh flow check release.yaml --set version=1.4    show errors, the step order and the chosen agents
  ampmesh flow run release.yaml --set version=1.4      the run continues if you close this terminal
  ampmesh flow approve release                         name a run by its id or its workflow's name
  ampmesh flow show release notes                      one step's input, output and cost
  ampmesh flow suggest "route tickets to the right team"
  ampmesh flow plan "publish a report on tea" --must "person before publish"
`;
const several = (value: string, all: readonly string[] = []) => [...all, value];

export function addFlowCommand(program: Command): void {
  const parent = program
    .command('flow')
    .summary('run workflows defined in YAML')
    .addHelpText('before', examples);
  const withValues = (usage: string, summary: string) =>
    addPersonCommand(parent, usage, summary).option(
      '--set <name=value>',
      'fill the placeholder {{name}} in the workflow with this value. You can repeat this flag',
      several,
    );
  const out = ['--out <folder>', "folder for each step's output, files and certificates"] as const;
  const aboutRun = (usage: string, summary: string, act: (about: AboutRun) => unknown) =>
    addPersonCommand(parent, usage, summary).action(function (this: Command) {
      const [run, word] = this.args;
      const flags = this.opts();
      return asPerson(flags, async (agent, init) => {
        const flows = openFlows(agent, init);
        await act({
          agent,
          flows,
          word,
          flags,
          owner: init.owner?.did,
          shown: await flows.show(await findRun(agent, init, run!)),
        });
      });
    });

  withValues('run <file>', 'start a workflow and follow its progress')
    .option(
      '--attach <file>',
      'file to attach to the steps of the workflow. You can repeat this flag',
      several,
    )
    .option('--detach', 'start the run, print its id and exit without waiting')
    .option(
      '--yes',
      'do not ask for confirmation. By default, the command asks you to confirm when a step of the workflow would ignore the answer to an approval request',
    )
    .option('--id <id>', 'idempotency key. If you repeat the command with the same key, no second run starts')
    .option(...out)
    .action(runFlowFile);
  withValues('check <file>', 'validate a workflow file without running it').action(checkFlowFile);
  addPersonCommand(parent, 'list', 'list your workflow runs').action((flags: FlowFlags) =>
    asPerson(flags, (agent, init) => list(openFlows(agent, init), flags)),
  );
  aboutRun(
    'show <run> [step]',
    'show the steps of a workflow run, or the details of one step',
    ({ shown, word, flags }) => showRun(shown, word, flags),
  )
    .option('--events', 'list the numbered events of the run. With --json, export them, one on each line')
    .option('--at <event>', 'show the state after the event with this number');
  aboutRun(
    'save <run> <name>',
    'save the workflow of a complete run as a method for "flow plan"',
    ({ shown, word, flags }) => {
      const file = saveMethod(word!, shown);
      print(flags.json === true ? json({ file }) : `Saved the method ${word} as ${file}.`);
    },
  );
  aboutRun(
    'follow <run>',
    'print the events of a workflow run as they happen, and then print the result',
    (about) => follow(about, about.shown.id),
  ).option(...out);
  aboutRun(
    'approve <run> [question]',
    "approve a workflow step that is waiting for a person's approval",
    (about) => answer(about, 'approve'),
  )
    .option('--option <text>', 'the answer to choose, if the step offers several options')
    .option('--reason <text>', 'reason for your decision, which is stored with the decision');
  aboutRun(
    'deny <run> [question]',
    "deny a workflow step that is waiting for a person's approval. The step then fails",
    (about) => answer(about, 'deny'),
  ).option('--reason <text>', 'reason for your decision, which is stored with the decision');
  aboutRun(
    'cancel <run>',
    'cancel a run and undo its finished steps',
    async ({ flows, shown: { id }, flags }) => {
      await flows.cancel(id);
      print(
        flags.json === true
          ? json({ id })
          : `${id} is stopping. A running step with a side effect is not interrupted. Finished steps that have an "undo" field will be undone.`,
      );
      note(command('ampmesh', 'flow', 'follow', id));
    },
  );
  aboutRun('retry <run>', 'retry a failed run and reuse its completed steps', async (about) => {
    const id = await about.flows.retry(about.shown.id, readSetFlags(about.flags.set), {
      repeatsEffects: about.flags.repeatEffects === true,
    });
    const { end = 'complete' } = await about.flows.show(id);
    const hasFailed = end !== 'complete';
    note(
      hasFailed
        ? `It was already retried as run ${id} (${end}). Retry that run instead.`
        : `It continues as run ${id}.`,
    );
    if (hasFailed) process.exitCode = exitCodes.failure;
    if (about.flags.detach === true) print(about.flags.json === true ? json({ id }) : id);
    else await follow(about, id);
  })
    .option('--detach', 'start the new run, print its id and exit without waiting')
    .option(
      '--set <name=value>',
      'give the placeholder {{name}} a new value. Steps that used the old value will run again',
      several,
    )
    .option('--repeat-effects', 'repeat steps even if their side effects may already have happened')
    .option(...out);
  aboutRun(
    'wake <run> [event]',
    'run a recurring workflow now, without waiting for its next trigger',
    async ({ flows, shown: { id, order }, word, flags }) => {
      if (order.flow.on === undefined) {
        throw new AmpError('AMP-1502', `${id} is not a recurring workflow, because it has no "on" field.`);
      }
      await flows.wake(id, word);
      print(flags.json === true ? json({ id }) : `${id} was triggered and starts a new round.`);
    },
  );
  addPersonCommand(
    parent,
    'rules [file]',
    'show the rules that apply to all workflows. To replace the rules, give a file and use a token with the "operate" permission',
  ).action(showOrSetRules);
  parent
    .command('suggest <goal>')
    .summary('suggest a workflow pattern for a goal and estimate its cost')
    .option('--json', 'print JSON')
    .action(printSuggestion);
  withValues(
    'plan <goal>',
    'create a workflow file for a goal. The command reuses a workflow that succeeded before, or expands the goal through methods, and asks an LLM for the rest',
  )
    .option(
      '--must <condition>',
      'a condition that the workflow must meet. For example, "person before publish" requires a person\'s approval before the step named "publish". You can repeat this flag',
      several,
    )
    .option(
      '--by <who>',
      'capability to search for when choosing the agent that writes the workflow',
      'Plans work in steps',
    )
    .option(
      '--method <name>',
      'the method for the goal, such as feature, bug-fix or refactoring (default: the nearest in meaning)',
    )
    .option('--methods <folder>', 'a folder with further methods')
    .option('--save <file>', 'file to write the workflow to', 'plan.yaml')
    .option('--fresh', 'always write a new workflow instead of reusing an earlier one or a method')
    .option('--run', 'run the workflow after planning')
    .action(planFlowFile);
  parent
    .command('plans')
    .summary('list the saved workflows that "flow plan" can reuse, with their success rates')
    .option('--json', 'print the output as JSON, with one item per line')
    .action(printPlans);
}

async function findRun(agent: Agent, init: QueueInit, said: string): Promise<string> {
  try {
    return (await openRuns(agent, init).show(said, ['workflow'])).id;
  } catch (error) {
    if (!isErrorNamed(error, 'no-such-task')) throw error;
    throw new AmpError(
      'AMP-1502',
      `You have no run "${said}". \`ampmesh flow list\` shows your runs. Add --operator to see the runs of all users.`,
    );
  }
}

async function list(flows: Flows, flags: FlowFlags): Promise<void> {
  const runs = await describeRuns(flows, await flows.list());
  if (flags.json === true) for (const run of runs) print(json(run));
  else print(runs.length === 0 ? 'none' : tableOfRuns(runs));
}

async function describeRuns(flows: Flows, tasks: readonly TaskRecord[]) {
  const runs = [];
  for (const task of tasks) runs.push(await describeListedRun(flows, task));
  return runs;
}

function tableOfRuns(runs: Awaited<ReturnType<typeof describeRuns>>) {
  return table(
    ['id', 'flow', 'began', 'state'],
    runs.map((run) => [run.id, run.flow, showMoment(run.addedAt), run.state]),
  );
}

async function follow({ agent, flows, owner, flags }: AboutRun, id: string): Promise<void> {
  await deliverFlow(agent, await followFlow(flows, id, owner), flags);
}

async function answer({ flows, shown, word, flags }: AboutRun, verdict: 'approve' | 'deny'): Promise<void> {
  const [asked, other] = shown.questions.filter(
    ({ id, step }) => word === undefined || word === id || word === step,
  );
  if (asked === undefined || other !== undefined) {
    for (const flowQuestion of shown.questions) note(...describeFlowQuestion(shown, flowQuestion));
    throw new AmpError(
      'AMP-1502',
      other
        ? 'Several approvals are waiting. Name one.'
        : `No ${word ? 'such ' : ''}question is waiting in the run ${shown.id}. The run's state is: ${describeFlowState(shown)}.`,
    );
  }
  const { options, needsOperator, question } = asked;
  if (
    verdict === 'approve' &&
    (options ?? flags.option) !== undefined &&
    !options?.includes(flags.option ?? '')
  ) {
    throw new AmpError(
      'AMP-1502',
      options ? `--option must be one of ${options.join(', ')}.` : 'The question has no options.',
    );
  }
  await flows.answer(
    shown.id,
    asked.id,
    verdict,
    flags.option ?? flags.reason,
    process.env.USER ?? process.env.USERNAME,
  );
  if (needsOperator && (await flows.show(shown.id)).questions.some(({ id }) => id === asked.id)) {
    throw new AmpError(
      'AMP-1212',
      "The workflow policy requires an operator's approval. Repeat the command with --operator on a machine that runs a node.",
    );
  }
  const verdictWord = verdict === 'approve' ? 'approved' : 'denied';
  print(flags.json === true ? json({ ...asked, verdict }) : `${verdictWord}: ${question}`);
}
