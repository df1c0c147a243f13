/**
 * Plans a workflow for a goal: reuses one that worked for a similar goal, expands it through methods, or asks an LLM.
 * The plan is validated like a hand-written one.
 */

import { stringify } from 'yaml';
import {
  type CheckFlowInit,
  checkFlow,
  type Flow,
  fillIn,
  findFitting,
  followRules,
  isStrictStep,
  listPlaceholders,
  listSought,
  outputText,
  runFlow,
  type WrittenFlow,
} from '../../apps/workflows/index.ts';
import type { Agent } from '../../client/connection/index.ts';
import { openUntypedCaller } from '../../client/define/index.ts';
import { createSimilarity } from '../../discovery/embed/index.ts';
import type { Did } from '../../protocol/brand.ts';
import { AmpError, isErrorNamed } from '../../protocol/errors.ts';
import { countOf } from '../../protocol/formatting/count-of.ts';
import { suggest } from '../../protocol/formatting/suggest.ts';
import { isDid } from '../../protocol/identity/did.ts';
import { oneLine } from '../../protocol/models/fence.ts';
import { note } from '../terminal/screen.ts';
import { type Expansion, expandGoal } from './expand-goal.ts';
import type { Method, MethodSteps } from './methods.ts';
import type { PastRun } from './past-runs.ts';
import { parseFlowText } from './read-flow-file.ts';

export interface PlanInit extends Pick<CheckFlowInit, 'set'> {
  readonly goal: string;
  readonly must: readonly string[];
  /** The capability text by which the planning agent is found. */
  readonly by: string;
  readonly past: readonly PastRun[];
  readonly methods?: readonly Method[];
  /** The method for the goal itself. @default the nearest in meaning */
  readonly method?: string | undefined;
}

/** The minimum similarity for two goals to count as the same kind of task. */
const sameGoalMin = 0.6;
const plansMax = 3;
const expansionsMax = 64;
const agentsShownMax = 60;

const planning = `Plan the steps to the goal; do none of them. Answer with YAML only, like the example. Steps without "after" run at once, \
and each gets the goal and the results of those before it. Take each "who" from the agents. Write no particulars of the goal into the steps, so that \
the plan serves similar goals too. Meet each "must", and fix the "mistakes" of your last plan.`;
const example = `steps:
  facts: { ask: "Collect the facts for the goal", who: "Finds sources" }
  draft: { ask: "Write the text", who: "Writes texts", after: [facts] }
  check: { review: draft, by: "Checks facts" }
  allow: { person: "Send it?", after: [check] }
  send: { ask: "Send it", who: "Sends mail", after: [allow], undo: "Recall it" }`;

/** Lists the agent that each step would be assigned to now. Steps whose agent is decided during the run are omitted. */
export async function listStaff(agent: Agent, flow: Flow) {
  const { steps, loop, tell } = flow;
  const sought = [
    ...(loop?.who.map((wanted) => ({ step: 'look', isStrict: false, ...wanted })) ?? []),
    ...steps.flatMap((step) =>
      listSought(step).map((wanted) => ({
        step: step.name,
        count: 1,
        isStrict: isStrictStep(flow, step),
        ...wanted,
      })),
    ),
    ...(tell
      ? [
          {
            step: 'tell',
            who: tell.who ?? tell.ask,
            isTask: tell.who === undefined,
            count: 1,
            isStrict: true,
          },
        ]
      : []),
  ];
  const staff = [];
  const authors = new Map<string, string | undefined>();
  for (const { step, count, isStrict, ...wanted } of sought) {
    if (listPlaceholders(wanted.who).some((name) => !flow.values.has(name))) continue;
    const who = fillIn(wanted.who, flow.values);
    const own = steps.find(({ name }) => name === step);
    const without = own?.kind === 'review' ? [authors.get(own.review) ?? ''].filter(isDid) : [];
    const hits = (await findFitting(agent, { ...wanted, who, without }, isStrict)).slice(0, count);
    const listed = hits.length === 0 ? [] : await agent.listAgents(hits.map(({ did }) => did));
    const found = hits.map(
      ({ did, can, isLoose }) =>
        `${listed.find((it) => it.did === did)?.name ?? did}${isLoose ? ` (only near: "${oneLine(can, 60)}")` : ''}`,
    );
    if (!authors.has(step)) authors.set(step, hits[0]?.did);
    const lack = `${step} needs ${countOf(count, 'agent')} for "${oneLine(who, 100)}"${isStrict ? ', with these words in the capability,' : ''} and finds ${hits.length}.`;
    staff.push({ step, found, lack: hits.length < count ? lack : undefined });
  }
  return [...staff, ...(await listCalledSkills(agent, flow))];
}

async function listCalledSkills(agent: Agent, { steps }: Flow) {
  const caller = openUntypedCaller(agent, { hint: () => undefined });
  const calls = steps.filter((step) => step.kind === 'call');

  async function describe({ name: step, call }: (typeof calls)[number]) {
    try {
      const { agent: did } = await caller.find(call);
      const [listed] = await agent.listAgents([did as Did]);
      return { step, found: [listed?.name ?? did], lack: undefined };
    } catch (error) {
      if (!isErrorNamed(error, 'nobody-offered')) throw error;
      const known = (await caller.list()).contracts.map(({ name }) => name);
      const hint = suggest(call, known);
      return {
        step,
        found: [],
        lack: `${step} calls the skill ${call}, which no agent has.${hint}`,
        isMisspelt: hint !== '',
      };
    }
  }
  return Promise.all(calls.map(describe));
}

interface Plan {
  /** The workflow's file. */
  readonly text: string;
  readonly source: string;
}

/** @throws AmpError AMP-2604 */
export async function planFlow(agent: Agent, init: PlanInit): Promise<Plan> {
  const earlier = init.method === undefined ? await reusePlan(agent, init) : undefined;
  return earlier ?? (await planByMethods(agent, init)) ?? askPlanner(agent, init);
}

async function openJudge(agent: Agent, { goal, must, set }: PlanInit) {
  const rules = await followRules(agent)();
  async function judge(read: () => WrittenFlow): Promise<{ text: string; mistakes: string }> {
    try {
      const flow = { goal, ...(must.length > 0 && { must }), ...read() };
      const lacks = (await listStaff(agent, checkFlow(flow, { set, rules }))).flatMap(
        ({ lack }) => lack ?? [],
      );
      return { text: stringify(flow, { lineWidth: 0 }), mistakes: lacks.join('\n') };
    } catch (error) {
      if (isErrorNamed(error, 'bad-flow')) return { text: '', mistakes: error.what };
      throw error;
    }
  }

  return { judge, rules };
}

async function reusePlan(agent: Agent, init: PlanInit): Promise<Plan | undefined> {
  const { goal, past } = init;
  const { judge } = await openJudge(agent, init);
  const similarity = createSimilarity();
  const proven = listPlans(past).map((plan) => ({
    ...plan,
    near: Math.max(...plan.goals.map((example) => similarity(goal, example))),
  }));
  for (const plan of proven
    .filter(({ near, complete, runs }) => near >= sameGoalMin && 2 * complete > runs)
    .sort((a, b) => b.near - a.near)) {
    const { text, mistakes } = await judge(() => plan.flow);
    const source = `the flow that worked for "${oneLine(plan.goals[0]!, 100)}", complete in ${plan.complete} of ${countOf(plan.runs, 'run')}`;
    if (mistakes === '') return { text, source };
    note(`Not taken: ${source}. ${mistakes}`);
  }
  return undefined;
}

async function planByMethods(agent: Agent, init: PlanInit): Promise<Plan | undefined> {
  const { judge } = await openJudge(agent, init);
  async function planRest(goal: string): Promise<Expansion> {
    const { text, source } = await askPlanner(agent, { ...init, goal, must: [] });
    const { steps } = parseFlowText<{ steps: MethodSteps }>(text, 'plan').written;
    // A step gets only the workflow's own goal as a value.
    for (const step of Object.values(steps)) {
      if (typeof step.ask === 'string') {
        Object.assign(step, { ask: `${step.ask}\nThe goal of this step is: {{goal}}` });
      }
    }
    return { steps, set: {}, sources: [source] };
  }

  let triedCount = 0;
  for await (const { steps, set, sources } of expandGoal(init, { methods: init.methods ?? [], planRest })) {
    const { text, mistakes } = await judge(
      () => ({ ...(Object.keys(set).length > 0 && { set }), steps }) as WrittenFlow,
    );
    const source = [...new Set(sources)].join(', ');
    if (mistakes === '') return { text, source };

    note(`Not taken: a plan by ${source}. ${mistakes}`);
    triedCount += 1;
    if (triedCount === expansionsMax) break;
  }

  if (init.method !== undefined) {
    throw new AmpError(
      'AMP-2604',
      `The method ${init.method} gave no valid plan in ${countOf(triedCount, 'attempt')}.`,
      {},
      undefined,
      'The lines "Not taken" say what is missing, such as an agent or a value for --set.',
    );
  }
  return undefined;
}

async function askPlanner(agent: Agent, init: PlanInit): Promise<Plan> {
  const { goal, must, by, set } = init;
  const { judge, rules } = await openJudge(agent, init);
  if ((await findFitting(agent, { who: by })).length === 0) {
    throw new AmpError(
      'AMP-2604',
      `No earlier workflow or method fits "${oneLine(goal, 100)}", and no agent "${by}" is online. Start such an agent, or pass the capability of one of your LLM agents to --by.`,
    );
  }
  const [near] = await agent.discover([oneLine(goal, 500)], { limit: agentsShownMax, similarityMin: 0 });
  const others = (await agent.listAgents()).flatMap(({ isOnline, capabilities }) =>
    isOnline ? capabilities : [],
  );
  const agents = [...new Set([...(near?.hits ?? []).map(({ record }) => record.text), ...others])].slice(
    0,
    agentsShownMax,
  );
  for (let count = 1, last = {}; ; count++) {
    const values = {
      ...set,
      goal,
      must,
      agents,
      example,
      never: rules.flatMap(({ never }) => never),
      ...last,
    };
    const { output, steps } = await runFlow(
      agent,
      { steps: { planner: { ask: planning, who: by } } },
      { set: values },
    );
    const said = /```\w*\n([\s\S]*?)```/.exec(outputText(output))?.[1] ?? outputText(output);
    // Take only the plan's steps. The planner may not set conditions, rules or a schedule.
    const { text, mistakes } = await judge(() => ({ steps: parseFlowText(said, 'plan').written?.steps }));
    if (mistakes === '') return { text, source: steps[0]!.by.join(', ') };
    if (count === plansMax) {
      throw new AmpError('AMP-2604', `None of the ${plansMax} plans was valid. The last error: ${mistakes}`);
    }
    note(`Plan ${count} was rejected, and the planner tries again: ${oneLine(mistakes, 300)}`);
    last = { 'last-plan': said, mistakes };
  }
}

/** Lists each workflow that has reached a goal, with its success record. */
export function listPlans(past: readonly PastRun[]) {
  const groups = Map.groupBy(
    past.filter(({ plan }) => plan !== undefined),
    ({ plan }) => JSON.stringify(plan!.flow),
  );
  return [...groups.values()].flatMap((runs) => {
    const good = runs.filter(({ isComplete }) => isComplete).sort((a, b) => b.at - a.at);
    if (good[0] === undefined) return [];
    return [
      {
        flow: good[0].plan!.flow,
        goals: [...new Set(good.map(({ plan }) => plan!.goal))],
        runs: runs.length,
        complete: good.length,
        spent: good[0].spent,
      },
    ];
  });
}
