/** Solves PDDL problems with pyperplan, and lets other agents carry out the plan. Each action is the skill of its name. */
import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { defineAgent, defineSkill, listTools } from 'ampmesh';
import * as z from 'zod';

const problemSchema = z.object({ domain: z.string(), problem: z.string() });
const planSchema = z.object({
  steps: z.array(z.object({ action: z.string(), objects: z.array(z.string()) })),
});
const searchMs = 30_000;

export const solve = defineSkill({
  name: 'solve',
  description: 'Finds a plan for a PDDL domain and problem',
  input: problemSchema,
  output: planSchema,
  readOnly: true,
  concurrency: 1,
});

export const achieve = defineSkill({
  name: 'achieve',
  description: 'Solves a PDDL problem, and has agents carry out the plan',
  input: problemSchema,
  output: planSchema,
  llm: 'named',
  concurrency: 1,
});

/** The skill for an action of the domain. It gets the action's arguments. */
export function defineAction(name: string) {
  const input = z.object({ objects: z.array(z.string()) });
  return defineSkill({ name, description: `Carries out the action ${name}`, input, llm: 'named' });
}

export const planner = defineAgent({
  name: 'planner',
  skills: [
    solve.handle((problem, _self, { signal }) => runPlanner(problem, signal)),

    achieve.handle(async (problem, self, { signal }) => {
      const { steps } = await runPlanner(problem, signal);

      const offered = new Set((await listTools(self.agent)).map(({ name }) => name));
      const missing = steps.find(({ action }) => !offered.has(action));
      if (missing !== undefined) {
        throw new Error(`No agent has the skill ${missing.action}, so nothing was done.`);
      }

      for (const [at, { action, objects }] of steps.entries()) {
        await self.call(defineAction(action), { objects }).catch((error: Error) => {
          throw new Error(
            `Step ${at + 1} of ${steps.length} (${action} ${objects.join(' ')}) failed. The earlier steps stay done. ${error.message}`,
          );
        });
      }
      return { steps };
    }),
  ],
});

async function runPlanner({ domain, problem }: z.infer<typeof problemSchema>, signal: AbortSignal) {
  const cwd = await mkdtemp(join(tmpdir(), 'planner-'));
  const solution = join(cwd, 'problem.pddl.soln');
  const words = [
    '--search',
    'astar',
    '--heuristic',
    'hff',
    '--loglevel',
    'error',
    'domain.pddl',
    'problem.pddl',
  ];

  try {
    await writeFile(join(cwd, 'domain.pddl'), domain.trimStart());
    await writeFile(join(cwd, 'problem.pddl'), problem.trimStart());
    await promisify(execFile)('pyperplan', words, { cwd, signal, timeout: searchMs }).catch(explainFailure);
    if (!existsSync(solution)) throw new Error('The problem has no solution.');

    const steps = [...(await readFile(solution, 'utf8')).matchAll(/\((.+)\)/g)].map(([, step = '']) => {
      const [action = '', ...objects] = step.trim().split(/\s+/);
      return { action, objects };
    });
    return { steps };
  } finally {
    await rm(cwd, { recursive: true, force: true });
  }
}

function explainFailure({
  code,
  killed,
  stderr = '',
}: {
  code?: unknown;
  killed?: boolean;
  stderr?: string;
}): never {
  if (code === 'ENOENT') throw new Error('The planner is missing. Run: pip install pyperplan');
  if (killed) throw new Error(`The planner found no plan within ${searchMs / 1_000} s.`);
  throw new Error(`The planner cannot read the problem: ${stderr.trim().split('\n').at(-1)}`);
}
