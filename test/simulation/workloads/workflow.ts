/** A workflow whose steps have effects and undos. The oracles are the logs of its worker and of the provider. */
import {
  defineAgent,
  defineSkill,
  type FlowShown,
  openFlows,
  type Self,
  type WrittenFlow,
} from 'ampmesh/client';
import { sleep } from '../../../client/connection/index.ts';
import type { WorkflowPlan } from '../plans/plan.ts';
import { scriptedTokens } from '../provider.ts';
import { areSpared, type Simulation, type Workload } from '../simulation.ts';

const book = defineSkill({ name: 'book', description: 'Books flights' });
const quote = defineSkill({ name: 'quote', description: 'Quotes a price for tea', readOnly: true });

/** A step with an effect, and its undo, each wait this long for a replica that has ended. */
const stepTimeoutMs = 60_000;
/** No plan needs more. */
const enoughTokens = 1_000_000;

export async function startWorkflow(simulation: Simulation, plan: WorkflowPlan): Promise<Workload> {
  const flows = openFlows(simulation.owner, { timeoutMs: Infinity });
  /** `do N`, `done N` and `undo N`. A task's output is its position here. */
  const log: string[] = [];
  let id = '';

  async function handle(skill: string, text: string, self: Self, work: object): Promise<string> {
    const [task, verb, number] = /\b(undo|do) (\d+)/.exec(text)!;
    const { kind, llmCalls, ms } = plan.steps[Number(number)]!;
    if (skill !== (kind === 'ask' ? book : quote).name) {
      simulation.breach('a task reaches the wrong skill', task);
    }

    const position = log.push(task) - 1;
    simulation.note(`workflow: ${task}`);
    simulation.supervisor.noteHandler(self, work);
    if (verb === 'undo') return 'undone';

    for (let call = 0; call < llmCalls; call++) await self.llm(`workflow ${number} ${call}`);
    await sleep(ms);
    if (Number(number) === plan.failingStep) throw new Error('planned');
    log.push(`done ${number}`);
    return `at ${position}`;
  }

  const skills = [quote, book].map((skill) =>
    skill.handle((text, self, work) => handle(skill.name, text, self, work)),
  );
  await simulation.supervisor.start(plan.nodes, defineAgent({ name: 'agency', skills }));

  return {
    async run() {
      await sleep(plan.atMs);
      id = await flows.start(writeFlow(plan), { id: 'trip' });
      simulation.runIds.push(id);

      if (plan.cancelAfterMs !== undefined) {
        await sleep(plan.cancelAfterMs);
        // It may have ended.
        await Promise.allSettled([flows.cancel(id)]);
      }
      await flows.result(id);
    },

    async check() {
      const shown = await flows.result(id);
      simulation.note(`workflow is ${shown.end}: ${shown.reason} ${shown.steps.map(({ state }) => state)}`);
      checkSteps(simulation, plan, shown, log);
      checkBudget(simulation, plan);
      if (areSpared(simulation, plan.nodes, simulation.plan.model?.node)) {
        checkHealthyRun(simulation, plan, shown, log);
      }
    },
  };
}

function writeFlow({ steps, budgetTokens }: WorkflowPlan): WrittenFlow {
  const written = steps.map(({ kind, after }, at) => {
    const task =
      kind === 'ask'
        ? { ask: `do ${at}`, who: book.description, undo: `undo ${at}`, with: [] }
        : { call: quote.name, input: `do ${at}` };
    return [
      `s${at}`,
      { ...task, timeout: `${stepTimeoutMs / 1_000}s`, after: after.map((earlier) => `s${earlier}`) },
    ];
  });
  return {
    steps: Object.fromEntries(written),
    ...(budgetTokens && { rules: { budget: { tokens: budgetTokens } } }),
  };
}

/** What holds after any faults. */
function checkSteps(
  { breach }: Simulation,
  plan: WorkflowPlan,
  shown: FlowShown,
  log: readonly string[],
): void {
  for (const [at, { kind, after }] of plan.steps.entries()) {
    const { state, output } = shown.steps[at]!;
    const detail = `s${at} is ${state} in a run that is ${shown.end}: ${log}`;
    const begunAt = log.indexOf(`do ${at}`);
    const accepted = shown.entries.filter(
      ({ type, key }) => type === 'answered' && key.startsWith(`s${at}/do`),
    );

    if (accepted.length > 1) breach('a step has two results', detail);
    if (begunAt >= 0 && !after.every((earlier) => log.slice(0, begunAt).includes(`done ${earlier}`))) {
      breach('a step begins too early', detail);
    }
    if (state === 'undone' && !log.includes(`undo ${at}`)) breach('an undo has not run', detail);

    if (shown.end !== 'complete') {
      if (kind === 'ask' && state === 'done') breach('a failed workflow keeps an effect', detail);
      continue;
    }
    if (log[Number(String(output).slice('at '.length))] !== `do ${at}`) {
      breach('a wrong output of a step', detail);
    }
    if (log.includes(`undo ${at}`)) breach('a complete workflow undoes a step', detail);
  }
}

/** Without a shared model, each step's call in flight can exceed the budget. */
function checkBudget(
  { provider, breach }: Simulation,
  { budgetTokens = Infinity, steps }: WorkflowPlan,
): void {
  const { tokens } = provider.billOf('workflow');
  const allowed = budgetTokens + (provider.server ? 0 : steps.length * scriptedTokens);
  if (tokens > allowed) breach('a workflow exceeds its budget', `${tokens} of ${budgetTokens}`);
}

/** A healthy worker knows a repeated task by its id. */
function checkHealthyRun(
  simulation: Simulation,
  plan: WorkflowPlan,
  shown: FlowShown,
  log: readonly string[],
): void {
  const { breach, faults } = simulation;
  const { steps, failingStep = Infinity, cancelAfterMs, budgetTokens = Infinity } = plan;
  const detail = `${shown.end}: ${shown.reason}: ${log}`;

  const isStalled = faults.reduce((sum, { forMs }) => sum + forMs, 0) > stepTimeoutMs / 2;
  const mayFail =
    isStalled || failingStep < steps.length || cancelAfterMs !== undefined || budgetTokens < enoughTokens;
  if (shown.end !== 'complete' && !mayFail) breach('a workflow with a healthy worker fails', detail);
  if (shown.end === 'complete' && failingStep < steps.length) {
    breach('a workflow hides a failed step', detail);
  }

  const isUpgraded = faults.some(({ agent }) => agent === 'agency');
  for (const [at, { kind, after }] of steps.entries()) {
    if (kind !== 'ask') continue;
    const undoneAt = log.indexOf(`undo ${at}`);
    const isRepeated = (task: string) => log.indexOf(task) !== log.lastIndexOf(task);

    if (!isUpgraded && [`do ${at}`, `undo ${at}`].some(isRepeated)) breach('a step acts twice', detail);
    // An undo goes only to the replica that has acted, so after an upgrade the run reports that it is missing.
    const isReported = isUpgraded && shown.steps[at]!.state === 'not undone';
    if (shown.end !== 'complete' && log.includes(`done ${at}`) && undoneAt < 0 && !isReported) {
      breach('a finished step is not undone', `s${at} of ${detail}`);
    }
    if (undoneAt >= 0 && after.some((earlier) => log.slice(0, undoneAt).includes(`undo ${earlier}`))) {
      breach('steps are undone in the wrong order', detail);
    }
  }
}
