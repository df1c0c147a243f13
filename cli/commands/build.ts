/** `ampmesh build`: a team of LLM agents builds what one sentence describes. */

import type { Command } from 'commander';
import type { BuildFlags } from '../board/plan-build.ts';
import { addSandboxFlags } from '../board/sandbox-flags.ts';
import { addPersonCommand } from '../jobs/as-person.ts';
import { addSearchFlags } from '../swarm/search-flags.ts';
import { confirm } from '../terminal/confirm.ts';

const collect = (value: string, all: string[] = []) => [...all, value];

export function addBuildCommand(program: Command): void {
  const build = addPersonCommand(
    program,
    'build [goal]',
    'let agents build software, or search for the version with the best score',
  )
    .description(
      'A lead plans the goal, workers do its tasks in a sandbox, and only tested commits land on a new branch. Run it in an empty folder or a git repository. Without a goal, it resumes the latest build of this repository, or prints its report. More: docs/build.md',
    )
    .addHelpText(
      'before',
      `Examples:
  ampmesh build "a task tracker with a REST API and a web page"
  ampmesh build "add a --json flag" --test "npm test" --setup "npm ci" --network setup
  ampmesh build "make the parser faster" --minimize "npm run bench" --test "npm test" --for 2h
`,
    )
    .option(
      '--test <command>',
      'your own check, which no worker can change. You can repeat this flag',
      collect,
    )
    .option('--setup <command>', 'shell command that runs before the checks, such as "npm ci"')
    .option(
      '--protect <path>',
      'a file or folder that no worker may change. You can repeat this flag (default with --test: the existing test files, the files that the command names, its makefile, and the settings of test runners)',
      collect,
    )
    .option('--agent <file>', 'agent file with the LLM and the instructions (default: "model: auto")')
    .option('--workers <count>', 'number of workers in this process (default: 3)')
    .option(
      '--budget <limits>',
      'limits for the whole build, such as tokens=500000,cost=2,calls=100 (default: tokens=2000000)',
    )
    .option('--plan <file>', 'use the plan in this YAML file as the first plan')
    .option('--replans <count>', 'how often the lead may plan again after failures (default: 2)')
    .option('--branch <name>', 'new local branch for the result (default: build/ID)')
    .option('--dry-run', 'print the plan and save it for --plan, but start nothing')
    .option('--yes', 'start without asking for approval of the plan')
    .option('--cancel', "cancel this repository's running build. Its landed commits stay on the branch");
  addSandboxFlags(addSearchFlags(build)).action(async (goal: string | undefined, flags: BuildFlags) => {
    const stop = new AbortController();
    const interrupt = () => stop.abort();
    for (const name of ['SIGINT', 'SIGTERM']) process.once(name, interrupt);
    try {
      const { runBuild } = await import('../board/run-build.ts');
      process.exitCode = await runBuild(goal, flags, {
        confirm: (text) => confirm(text, stop.signal),
        signal: stop.signal,
      });
    } finally {
      for (const name of ['SIGINT', 'SIGTERM']) process.off(name, interrupt);
    }
  });
}
