/** The lead's LLM writes a plan, or a new one after failures. */

import { reasonOf } from '../../../client/internal.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { oneLine } from '../../../protocol/models/fence.ts';
import { type Block, defineTool, readAnswer } from '../../llm/agent/index.ts';
import { runSetup } from '../board/run-setup.ts';
import type { WorkingCopy } from '../git/index.ts';
import { createWorkspaceTools, runShell } from '../sandbox/index.ts';
import type { BuildTerms } from './build.ts';
import { type Account, type Builder, describeWorkspace, listFiles } from './builder.ts';
import { describeProtected } from './guard-tests.ts';
import { checkPlan, type Plan, planSchema } from './plan.ts';

export interface PlanRequest {
  readonly terms: BuildTerms;
  readonly account: Account;
  /** A disposable copy of the latest commit. */
  readonly copy: WorkingCopy;
  readonly signal: AbortSignal;
  /** The output of the checks, and the outcome of the earlier plans. */
  readonly results: readonly Block[];
  readonly earlier?: {
    readonly design: Plan['design'];
    readonly landed: readonly string[];
    readonly files: readonly string[];
  };
}

const instructions = `You lead a team of programmers. Plan the work for the goal below, and submit it with the tool plan.
design: the decisions and the exact interfaces that tasks share (files, exports, routes, data, errors). Include your assumptions, because the user approves it. A worker sees only the goal, the design, its task and the files, and can edit, run commands and give a task back to you.
tasks: as few as the goal needs, each the size of a module with its tests. Tasks with different files run in parallel.
- files: the files that it writes. read: further files that it must see, beside those of the tasks before it.
- check: a shell command that runs tests of its work, and fails until it is done. It must still pass after all later tasks.
- after: the ids of the tasks whose files it or its check needs.
If several parts must work together, one task tests the whole.
missing: the parts of the goal that cannot be built here, if any. The rest is built, and reported as incomplete.`;
const again = `The earlier plan has stopped. Plan only the work that remains, and avoid what failed.
Landed tasks stay, and their checks must still pass. All other tasks are dropped: reuse the id of each one that a new task replaces.
In design, give only new or corrected parts.`;
const introFiles = [
  'AGENTS.md',
  'CLAUDE.md',
  'package.json',
  'pyproject.toml',
  'Cargo.toml',
  'go.mod',
  'README.md',
];

/** @throws AmpError AMP-2108 if the LLM gives no valid plan */
export async function writePlan(builder: Builder, request: PlanRequest): Promise<Plan> {
  const { terms, copy, signal, earlier, account } = request;
  const { goal, tests, protect, setup } = terms;
  let plan: Plan | undefined;
  const accept = (given: unknown) => {
    plan = checkPlan(given, { protect, ...earlier });
    return 'Accepted.';
  };
  const shell = { cwd: copy.path, signal, sandbox: builder.sandbox, timeoutMs: builder.timeoutMs };
  const looking = createWorkspaceTools((act) =>
    act({ cwd: copy.path, run: (command) => runShell(command, shell) }),
  );
  const isEmpty = (await listFiles(copy)).length === 0;
  if (setup !== undefined && !isEmpty) {
    // The lead learns of a failure from the results of the checks.
    await runSetup(copy, setup, shell);
    await copy.ignoreUntracked();
  }
  const plannerReply = await builder.converse(
    {
      blocks: [
        `${instructions}\n${await describeWorkspace(builder, setup, shell)}`,
        { label: 'the goal', text: goal },
        ...(tests.length === 0
          ? []
          : [
              {
                label: "the user's checks, which must pass at the end",
                text: tests
                  .map(({ command, isGate }) => `${command}${isGate ? '  # passed at the start' : ''}`)
                  .join('\n'),
              },
            ]),
        ...(protect.length === 0
          ? []
          : [
              {
                label: 'files that no task may change; new tests go in new files',
                text: describeProtected(protect),
              },
            ]),
        ...(isEmpty ? [] : ['Whatever your own commands change is discarded.']),
        ...(await builder.describeFiles(copy, [...(earlier?.files ?? []), ...introFiles])),
        ...request.results,
        ...(earlier === undefined ? [] : [again]),
      ],
      tools: [
        ...looking.filter(({ name }) => !isEmpty && (name === 'read_file' || name === 'run')),
        defineTool(
          { name: 'plan', description: 'Submit the plan.', isWrite: false },
          planSchema.shape,
          accept,
        ),
      ],
      readOutcome: () => plan && '',
      check: async (text) => readText(text),
    },
    { request: goal, signal, account },
  );
  const problem = plan === undefined ? readText(plannerReply) : undefined;
  if (plan === undefined) {
    throw new AmpError(
      'AMP-2108',
      `The lead wrote no plan. ${problem} It said: ${oneLine(plannerReply, 500)}`,
    );
  }
  return plan;

  /** Small LLMs often write the plan as JSON text. Returns what is wrong with it. */
  function readText(text: string): string | undefined {
    const found = readAnswer({ schema: {}, example: '', read: (json) => json.arguments ?? json }, text);
    if (found === undefined) return 'The tool plan was not called.';
    try {
      accept(found);
      return undefined;
    } catch (error) {
      return reasonOf(error);
    }
  }
}
