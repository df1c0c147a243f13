/** Plays one plan: starts its agents, runs its work beside its faults, heals the mesh, and checks the guarantees. */
import { type Agent, createAgentKey, defineAgent, startAgents } from 'ampmesh/client';
import type { TestMesh } from 'ampmesh/testing';
import { within } from '../../client/connection/index.ts';
import { fieldsOf } from '../../protocol/fields-of.ts';
import { runTestMesh } from '../../testing/test-mesh.ts';
import { probeHealedMesh, startCallers } from './callers.ts';
import { checkMemory } from './check-memory.ts';
import { injectFaults } from './inject-faults.ts';
import { times } from './plans/draw-program.ts';
import type { Plan } from './plans/plan.ts';
import { startProgram } from './programs/start-program.ts';
import { Provider } from './provider.ts';
import type { Simulation, Workload } from './simulation.ts';
import { Supervisor } from './supervisor.ts';
import { startBatch } from './workloads/batch.ts';
import { startDurableRuns } from './workloads/durable-runs.ts';
import { startGraphWrites } from './workloads/graph-writes.ts';
import { startLongCall } from './workloads/long-call.ts';
import { startTasks } from './workloads/tasks.ts';
import { startWorkflow } from './workloads/workflow.ts';

/** By rule: the first example. */
export type Breaches = ReadonlyMap<string, string>;

/** Longer than the default deadlines of nested work together. */
const phaseMsMax = 1_300_000;
/** Several times as many as the largest plan needs. */
const eventsMax = 300_000;

/** @param trace gets what happens, line by line */
export async function playPlan(plan: Plan, trace?: (line: string) => void): Promise<Breaches> {
  const breaches = new Map<string, string>();
  const warnings: string[] = [];
  const provider = new Provider();
  const lines: string[] = [];
  const note = (line: string) => void (trace && lines.push(`${performance.now()} ms ${line}`));

  function breach(rule: string, detail: unknown): void {
    note(`BREACH ${rule}: ${detail}`);
    if (!breaches.has(rule)) breaches.set(rule, String(detail));
  }
  const onRejection = (error: unknown) => breach('an unhandled rejection', fieldsOf(error).stack);
  const { warn } = console;
  console.warn = (text) => void warnings.push(text);
  process.on('unhandledRejection', onRejection);

  const { nodes, seed, model } = plan;
  const skewsMs = times(nodes, (at) => plan.clocks.find(({ node }) => node === at)?.aheadMs ?? 0);
  const script = model ? {} : { llm: provider.answer.bind(provider) };
  const init = { nodes, seed, timeLimitMs: 1e8, peers: { skewsMs }, ...script };
  const over = new Error('The plan is over.');
  let timeline: readonly string[] = [];

  // The run ends by throwing, because the test mesh would report the errors that the plan has caused.
  await runTestMesh(init, async (mesh, virtual) => {
    timeline = mesh.timeline;
    setInterval(() => {
      if (virtual.world.kernel.eventCount > eventsMax) {
        virtual.abort(new Error('The mesh does not come to rest.'));
      }
    }, 20_000);

    const owner = await startOwner(mesh);
    const supervisor = new Supervisor(mesh, virtual);

    await play(
      { plan, mesh, virtual, supervisor, provider, owner, faults: [], runIds: [], breach, note },
      warnings,
    );
    note(`OVER after ${virtual.world.kernel.eventCount} events`);
    throw over;
  }).catch((error: unknown) => error === over || breach('the run ends with an error', fieldsOf(error).stack));

  process.off('unhandledRejection', onRejection);
  console.warn = warn;
  if (trace) {
    const inOrder = [...lines, ...timeline].toSorted((a, b) => Number.parseFloat(a) - Number.parseFloat(b));
    for (const line of inOrder) trace(line);
  }
  return breaches;
}

/** Unlike an agent of the lower layer, a defined one declines a broadcast, which would otherwise wait for it. */
async function startOwner({ addresses }: TestMesh): Promise<Agent> {
  const connect = async () => ({ nodes: addresses, key: await createAgentKey(), reconnectMs: Infinity });
  const [owner] = await startAgents([defineAgent({ name: 'owner' })], { connect });
  return owner!.agent;
}

async function play(simulation: Simulation, warnings: string[]): Promise<void> {
  const { plan, mesh, provider, supervisor, note, breach } = simulation;

  const [workloads] = await Promise.all([
    startWorkloads(simulation, warnings),
    startCallers(simulation),
    plan.model && provider.share(mesh, plan.model),
  ]);

  /** Returns whether all workloads have ended the phase. */
  async function finish(phase: keyof Workload): Promise<boolean> {
    const open = new Set(workloads.keys());
    const ends = [...workloads].map(([name, workload]) => workload[phase]().then(() => open.delete(name)));
    await within(Promise.all(ends), phaseMsMax);

    for (const name of open) breach(`${name} never ends`, phase);
    return open.size === 0;
  }

  async function disturb(): Promise<void> {
    await injectFaults(simulation);
    await supervisor.restartEnded();
    note('HEALED');
    await probeHealedMesh(simulation);
  }

  note('START');
  const [hasEnded, isHealed] = await Promise.all([
    finish('run'),
    within(
      disturb().then(() => true),
      phaseMsMax,
    ),
  ]);
  if (!isHealed) return breach('a fault never ends', JSON.stringify(simulation.faults));
  if (hasEnded && (await finish('check')) && plan.checksMemory) await checkMemory(simulation);
}

async function startWorkloads(simulation: Simulation, warnings: string[]): Promise<Map<string, Workload>> {
  const { program, batch, workflow, durableRuns, tasks, writes, longCall } = simulation.plan;
  const starting = {
    'a program': program && startProgram(simulation, program, warnings),
    'a batch': batch && startBatch(simulation, batch),
    'a workflow': workflow && startWorkflow(simulation, workflow),
    'a durable run': durableRuns && startDurableRuns(simulation, durableRuns),
    'a task': tasks && startTasks(simulation, tasks),
    'a write': writes && startGraphWrites(simulation, writes),
    'a long call': longCall && startLongCall(simulation, longCall),
  };

  const workloads = new Map<string, Workload>();
  const started = await Promise.all(Object.values(starting));
  for (const [at, name] of Object.keys(starting).entries()) if (started[at]) workloads.set(name, started[at]);
  return workloads;
}
