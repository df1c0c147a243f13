/** Runs YAML agents with the team code of `ampmesh/client`, and asks them the questions one after the other. */
import {
  type Agent,
  type AgentTool,
  ask,
  askOrRecall,
  composeAnswer,
  connectAgent,
  createAgentKey,
  createMemoryStore,
  type ModelOption,
  type ProgramContext,
  type RecalledResult,
  rateAnswer,
  serveModel,
} from 'ampmesh/client';
import type { TeamBridge, TeamPlan } from './team-bridge.ts';

/** Time for capabilities to spread after all agents have joined. */
const warmUpMs = 3_000;

/** All nodes run in one realm and share these. Each function gives a member the facts of the next question. */
const briefers = new Map<number, (facts: readonly string[]) => void>();
const allJoined = Promise.withResolvers<void>();
const stopping = new AbortController();
const stops: (() => void)[] = [];
let parsed: TeamPlan | undefined;

const sleep = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));

/** Called once per node. Members are spread over the nodes in turn, and the requester is on the last node. */
export default async function main({
  index,
  agentCount,
  nodes,
  team,
}: Pick<ProgramContext, 'index' | 'agentCount' | 'nodes'> & { team: TeamBridge }) {
  parsed ??= JSON.parse(team.plan) as TeamPlan;
  const plan = parsed;
  const own = [...plan.members.keys()].filter((member) => member % agentCount === index);
  await Promise.all(own.map((member) => startMember(team, plan, member, nodes)));
  if (index < agentCount - 1) return;
  const asker = await connectAgent({ nodes, name: 'requester', key: await createAgentKey() });
  stops.push(asker.close);
  await allJoined.promise;
  await sleep(warmUpMs);
  for (const example of plan.cases) {
    if (stopping.signal.aborted) return;
    await askCase(team, plan, asker, example);
    await sleep(plan.pauseMs);
  }
}

/** Disconnects all agents, after a run on real nodes. */
export function stop(): void {
  stopping.abort();
  for (const stop of stops) stop();
}

async function startMember(team: TeamBridge, plan: TeamPlan, member: number, nodes: ProgramContext['nodes']) {
  const { name, path, can, failover, models: choices } = plan.members[member]!;
  const file = plan.files[path]!;
  const capabilities = can.map((text) => ({ text, ...(file.examples && { examples: file.examples }) }));
  const agent = await connectAgent({
    nodes: failover ? nodes : nodes.slice(0, 1),
    name,
    key: await createAgentKey(),
    capabilities,
    threshold: 0,
  });
  const models = choices.map(
    (choice, model): ModelOption => ({
      ...choice,
      images: false,
      call: async ({ signal, onText: _, ...request }) =>
        JSON.parse(await team.callModel(member, model, JSON.stringify(request), signal)),
    }),
  );
  const listed: AgentTool[] = file.tools === undefined ? [] : JSON.parse(await team.callTool(member));
  const tools = listed.map(
    (tool): AgentTool => ({
      ...tool,
      run: async (input) => JSON.parse(await team.callTool(member, tool.name, JSON.stringify(input))),
    }),
  );
  const store = createMemoryStore();
  const serve = (facts: readonly string[]) =>
    serveModel(agent, {
      ...file,
      can: can.join('. '),
      models,
      tools,
      store,
      requires: file.requires ?? [],
      priority: file.priority ?? 'normal',
      instructions: [file.instructions ?? [], facts].flat().join('\n\n') || undefined,
      similarity: (left, right) => team.similarity(left, right),
      onNote: () => undefined,
      onProblem: (problem) => team.warn(`"${file.name}": ${problem}`),
    });
  let serving = { facts: '[]', stop: serve([]) };
  stops.push(() => serving.stop(), agent.close);
  briefers.set(member, (facts) => {
    if (serving.facts === JSON.stringify(facts)) return;
    serving.stop();
    serving = { facts: JSON.stringify(facts), stop: serve(facts) };
  });
  if (briefers.size === plan.members.length) allJoined.resolve();
}

async function askCase(
  team: TeamBridge,
  { members, options }: TeamPlan,
  asker: Agent,
  task: TeamPlan['cases'][number],
) {
  const splitCount = members.filter(({ facts = 'split' }) => facts === 'split').length;
  let place = 0;
  members.forEach(({ facts = 'split' }, member) => {
    const known =
      facts === 'none' ? [] : task.facts.filter((_, at) => facts === 'all' || at % splitCount === place);
    if (facts === 'split') place++;
    briefers.get(member)!(known);
  });
  team.begin();
  const request = {
    query: task.ask,
    ...options,
    ...(task.vote && { vote: task.vote }),
    ...(task.isShared && { isShared: true }),
  };
  let result: RecalledResult;
  try {
    const files = await Promise.all(
      task.attach.map(({ name, text }) =>
        asker.blobs.put(name, 'text/plain', new TextEncoder().encode(text)),
      ),
    );
    result = await (task.isShared ? askOrRecall : ask)(asker, {
      ...request,
      files,
      signal: stopping.signal,
      onOffer: ({ name }) => team.bid(name),
    });
  } catch (error) {
    return void team.finish('', describeFailure(error));
  }
  // As in `ampmesh eval`, the sources and the dissent are not scored.
  const parts = composeAnswer(result).parts.filter(({ isInAnswer }) => isInAnswer);
  const rating = team.finish(
    parts.map(({ text }) => text).join('\n\n'),
    result.remembered ? 'cached' : result.end,
  );
  if (rating === undefined) return;
  await rateAnswer(asker, result, rating, task.isShared ? request : undefined).catch((error: unknown) =>
    team.warn(`"requester": a rating was lost: ${describeFailure(error)}`),
  );
}

/** An error without a code is a bug, which must fail the run. */
function describeFailure(error: unknown): string {
  if (error instanceof Error && 'code' in error) return error.message;
  throw error;
}
