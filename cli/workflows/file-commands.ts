/** The commands that begin with a file or a goal: run, check, plan, suggest, rules. */

import { existsSync, writeFileSync } from 'node:fs';
import { parse } from 'node:path';
import { stringify } from 'yaml';
import { findBaseCommit } from '../../apps/build/git/index.ts';
import { upload } from '../../apps/documents/files/attachments.ts';
import {
  checkFlow,
  checkRules,
  followRules,
  listApprovalWarnings,
  listIgnoredApprovals,
  mustAdvice,
  mustForm,
  openFlows,
  readMeshRules,
  setMeshRules,
  type WrittenRules,
} from '../../apps/workflows/index.ts';
import { AmpError, isErrorNamed } from '../../protocol/errors.ts';
import { readAttachFlag } from '../ask/attach.ts';
import { openPersonKey } from '../connect/person-key.ts';
import { asPerson, type PersonFlags } from '../jobs/as-person.ts';
import { showMoment } from '../jobs/show-task.ts';
import { confirm } from '../terminal/confirm.ts';
import { exitCodes } from '../terminal/exit.ts';
import { block, command, json, note, print, table } from '../terminal/screen.ts';
import { deliverFlow, followFlow } from './follow-flow.ts';
import { readMethods } from './methods.ts';
import { listPastRuns } from './past-runs.ts';
import { listPlans, listStaff, planFlow } from './plan-flow.ts';
import { checkSetNames, readFlowFile, readSetFlags } from './read-flow-file.ts';
import { describeFlowCost } from './show-flow.ts';
import { suggestPattern } from './suggest-pattern.ts';

export interface FlowFlags extends PersonFlags {
  readonly set?: readonly string[];
  readonly attach?: readonly string[];
  readonly detach?: boolean;
  readonly id?: string;
  readonly out?: string;
  readonly repeatEffects?: boolean;
  readonly yes?: boolean;
}

export async function runFlowFile(path: string, flags: FlowFlags): Promise<void> {
  const file = readFlowFile(path);
  const set = readSetFlags(flags.set);
  const flow = file.located((written) => checkFlow(written, { set }));
  const unused = checkSetNames(set, file.written);
  for (const warning of [...file.warnings, ...unused, ...listApprovalWarnings(flow)]) {
    note(`Warning: ${warning}`);
  }
  const isInteractive = process.stdin.isTTY && process.stderr.isTTY && flags.yes !== true;
  if (
    listIgnoredApprovals(flow).length > 0 &&
    isInteractive &&
    !(await confirm('Start the workflow anyway?'))
  ) {
    throw new AmpError('AMP-2601', 'The workflow was not started.');
  }
  const attached = await readAttachFlag(flags.attach ?? []);
  await asPerson(flags, async (agent, init) => {
    const flows = openFlows(agent, init);
    const rules = await followRules(agent)();
    file.located((written) => checkFlow(written, { set, rules }));
    for (const { lack } of await listStaff(agent, flow)) {
      if (lack !== undefined) note(`So far, ${lack}`);
    }
    const files = await Promise.all(attached.map((attachedFile) => upload(agent, attachedFile)));
    const id = await flows.start(
      { name: parse(path).name.slice(0, 100), ...file.written },
      {
        set,
        files,
        id: flags.id,
        baseCommit: file.written.on === undefined ? await findBaseCommit('.') : undefined,
      },
    );
    if (flow.on?.files !== undefined) {
      note('Files are watched only while `flow run` or `flow follow` is running in this folder.');
    }
    const earlier = flags.id === undefined ? undefined : await flows.show(id);
    if (earlier?.end !== undefined) {
      note(`Nothing was started: the run ${id} has already ended (${earlier.end}).`);
      if (earlier.end !== 'complete') process.exitCode = exitCodes.failure;
    } else {
      note(
        `The run ${id} is stored in the mesh and continues without this terminal:`,
        ...['follow', 'cancel'].map((verb) => command('ampmesh', 'flow', verb, id)),
      );
    }
    if (flags.detach === true) print(flags.json === true ? json({ id }) : id);
    else await deliverFlow(agent, await followFlow(flows, id, init.owner?.did), flags);
  });
}

export async function checkFlowFile(path: string, flags: FlowFlags): Promise<void> {
  const file = readFlowFile(path);
  const set = readSetFlags(flags.set);
  const flow = file.located((written) => checkFlow(written, { set }));
  const unused = checkSetNames(set, file.written);
  let staff: Awaited<ReturnType<typeof listStaff>> = [];
  try {
    await asPerson(flags, async (agent) => {
      const rules = await followRules(agent)();
      staff = await listStaff(
        agent,
        file.located((written) => checkFlow(written, { set, rules })),
      );
    });
  } catch (error) {
    if (!isErrorNamed(error, 'no-node')) throw error;
    note(`${error.what} The agents and the mesh's rules were not checked.`);
  }
  const steps = flow.steps.map(({ name, kind, after }) => ({
    name,
    kind,
    after,
    agents: staff.flatMap(({ step, found }) => (step === name ? found : [])),
  }));
  const lacks = staff.flatMap(({ lack }) => lack ?? []);
  // An agent may still be started later, but a name that is nearly that of a running skill is a mistake.
  const mistakes = staff.flatMap((entry) => ('isMisspelt' in entry && entry.isMisspelt ? entry.lack : []));
  if (mistakes.length > 0) process.exitCode = exitCodes.failure;
  const warnings = [...file.warnings, ...unused, ...listApprovalWarnings(flow)];
  if (flags.json === true) {
    return print(json({ steps, lacks, warnings, ...(mistakes.length > 0 && { mistakes }) }));
  }
  for (const { name } of flow.steps.filter((step) => 'each' in step)) {
    note(
      `${name} sends all its items at once, but an LLM agent works on one at a time unless you raise its \`budget.callsAtOnce\`.`,
    );
  }
  const rows = steps.map(({ name, kind, after, agents }) => [
    name,
    kind,
    after.join(', ') || (flow.loop ? 'a gap' : '(at once)'),
    agents.join(', '),
  ]);
  print(
    table(['step', 'kind', 'after', 'would go to'], rows),
    ...(warnings.length + mistakes.length === 0
      ? [`${path} has no mistakes.`]
      : warnings.map((warning) => `Warning: ${warning}`)),
    ...lacks.map((lack) => (mistakes.includes(lack) ? `Mistake: ${lack}` : `So far, ${lack}`)),
  );
}

export async function planFlowFile(
  goal: string,
  flags: FlowFlags & {
    must?: string[];
    by: string;
    save: string;
    method?: string;
    methods?: string;
    fresh?: boolean;
    run?: boolean;
  },
): Promise<void> {
  const { must = [], by, save } = flags;
  for (const condition of must) {
    if (!mustForm.test(condition)) {
      throw new AmpError('AMP-1502', `--must "${condition}" is not a valid condition. ${mustAdvice}.`);
    }
  }
  if (goal.trim() === '') throw new AmpError('AMP-1502', 'Give the goal in one sentence.');
  if (existsSync(save)) {
    throw new AmpError('AMP-1502', `${save} already exists. Name another file with --save.`);
  }
  await asPerson(flags, async (agent) => {
    const plan = await planFlow(agent, {
      goal,
      must,
      by,
      set: readSetFlags(flags.set),
      method: flags.method,
      methods: flags.fresh && flags.method === undefined ? [] : readMethods(flags.methods),
      past: flags.fresh ? [] : listPastRuns(),
    });
    writeFileSync(save, plan.text, { flag: 'wx' });
    const writePlan = flags.run ? note : print;
    const planText = flags.json === true ? json({ ...plan, file: save }) : block(plan.text.trimEnd());
    writePlan(planText);
    note(`Planned by ${plan.source}; checked, and saved as ${save}.`);
  });
  if (flags.run === true) {
    await runFlowFile(save, flags);
  } else {
    note(
      command(
        'ampmesh',
        'flow',
        'run',
        save,
        ...(flags.set ?? []).flatMap((assignment) => ['--set', assignment]),
      ),
    );
  }
}

export function printPlans(flags: FlowFlags): void {
  const plans = listPlans(listPastRuns());
  const rows = plans.map((plan) => [
    plan.goals[0]!,
    Object.keys(plan.flow.steps ?? {}).join(', '),
    `${plan.complete} of ${plan.runs}`,
    describeFlowCost(plan.spent),
  ]);
  if (flags.json === true) for (const plan of plans) print(json(plan));
  else print(plans.length === 0 ? 'none' : table(['last goal', 'steps', 'complete', 'last cost'], rows));
  if (flags.json !== true) note(`Methods: ${[...new Set(readMethods().map(({ name }) => name))].join(', ')}`);
}

/** Prints the suggested workflow as YAML, ready to be saved to a file. */
export function printSuggestion(goal: string, flags: FlowFlags): void {
  const found = suggestPattern(goal, listPastRuns());
  const { pattern, reason, otherwise, price, flow } = found;
  if (flags.json === true) return print(json(found));
  const priced =
    price &&
    `about ${describeFlowCost(price)} (the median of your earlier workflows with this pattern, regardless of size; ${price.complete} of ${price.runs} completed)`;
  const lines = [
    `Pattern: ${pattern}${otherwise ? `; else ${otherwise}` : ''}`,
    `Why: ${reason}`,
    `Price: ${priced ?? 'not known until a run of yours with this pattern is complete'}`,
    'This is only a template. Fill in your tasks and agents, or let `ampmesh flow plan` write them.',
  ];
  print(block([...lines.map((line) => `# ${line}`), stringify(flow, { lineWidth: 0 }).trimEnd()].join('\n')));
}

export async function showOrSetRules(path: string | undefined, flags: FlowFlags): Promise<void> {
  const rules = path === undefined ? undefined : readFlowFile<WrittenRules>(path).located(checkRules);
  await asPerson({ ...flags, ...(rules && { operator: true }) }, async (agent) => {
    const signed =
      rules === undefined
        ? await readMeshRules(agent)
        : await setMeshRules(agent, rules, await openPersonKey());
    if (flags.json === true) {
      print(json(signed ?? null));
    } else if (signed === undefined) {
      print('The mesh has no rules for workflows.');
    } else {
      print(
        block(
          `# For all flows since ${showMoment(signed.at)}, signed by ${signed.by}\n${stringify(signed.rules).trimEnd()}`,
        ),
      );
    }
  });
}
