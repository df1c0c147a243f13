/** Begins and ends the faults of a plan. A fault is left out if an earlier one still has its machine, the links or the model. */
import type { ModelFailure } from 'ampmesh/testing';
import { sleep, within } from '../../client/connection/index.ts';
import { flowsQueue } from '../../protocol/queue/requests.ts';
import { times } from './plans/draw-program.ts';
import {
  deploymentFaults,
  type Fault,
  type FaultKind,
  isOneOf,
  linkFaults,
  listWorkers,
  modelFaults,
} from './plans/plan.ts';
import type { Simulation } from './simulation.ts';

/** The time in which the test mesh starts a replica. */
const replicaStartMs = 3_500;
const pollMs = 50;

const modelFailures = {
  modelOutage: { status: 503, body: { error: { message: 'The server is overloaded.' } } },
  modelRate: {
    status: 429,
    headers: { 'retry-after': '1' },
    body: { error: { code: 'rate_limit_exceeded' } },
  },
  modelCredit: { status: 429, body: { error: { type: 'insufficient_quota', code: 'insufficient_quota' } } },
} satisfies Partial<Record<FaultKind, ModelFailure>>;

/** Resolves when the last fault has ended. */
export async function injectFaults(simulation: Simulation): Promise<void> {
  const taken = new Set<number | string>();

  async function inject(planned: Fault): Promise<void> {
    await sleep(planned.atMs);
    const runner = planned.aimsAtRunner ? await findRunner(simulation) : undefined;
    const fault = { ...planned, node: runner ?? planned.node };
    const needs = listNeeds(simulation, fault);
    if (needs.some((need) => taken.has(need))) return;

    for (const need of needs) taken.add(need);
    simulation.faults.push(fault);
    simulation.note(`FAULT ${JSON.stringify(fault)}`);
    await play(simulation, fault);
    for (const need of needs) taken.delete(need);
  }

  await Promise.all(simulation.plan.faults.map(inject));
}

function listNeeds({ plan }: Simulation, fault: Fault): readonly (number | string)[] {
  if (isOneOf(linkFaults, fault)) return ['links'];
  if (isOneOf(modelFaults, fault)) return ['model'];
  if (isOneOf(deploymentFaults, fault)) return [listWorkers(plan).get(fault.agent!) ?? []].flat();
  return isOneOf(['blackout', 'killAll'], fault) ? times(plan.nodes, (node) => node) : [fault.node];
}

async function findRunner({ owner, runIds: [id] }: Simulation): Promise<number | undefined> {
  if (id === undefined) return undefined;

  const [shown] = await Promise.allSettled([owner.queue(flowsQueue, { timeoutMs: 500 }).show(id)]);
  const name = shown.status === 'fulfilled' ? shown.value.lease?.name : undefined;
  return name === undefined ? undefined : Number(name.slice(1));
}

async function play(simulation: Simulation, { kind, node, forMs, agent, amountMs }: Fault): Promise<void> {
  const { mesh, plan, supervisor, provider, virtual } = simulation;
  const all = times(plan.nodes, (at) => at);
  const others = all.filter((other) => other !== node);
  const onAll = (change: (node: number) => Promise<void>) => Promise.all(all.map(change));

  async function hold(beginning: unknown, end: () => unknown): Promise<void> {
    await sleep(forMs);
    simulation.note(`END ${kind} ${node}`);
    await Promise.all([beginning, end()]);
  }

  switch (kind) {
    case 'crash':
    case 'kill':
      return hold(mesh[kind](node), () => mesh.restart(node));
    case 'stop': {
      const stopping = mesh.stop(node);
      while (virtual.world.places[node]!.peer !== undefined) await sleep(pollMs);
      return hold(stopping, () => mesh.restart(node));
    }
    case 'blackout':
      return hold(onAll(mesh.crash), () => onAll(mesh.restart));
    case 'killAll':
      return hold(onAll(mesh.kill), () => onAll(mesh.restart));
    case 'freeze':
      return hold(mesh.freeze(node), () => mesh.thaw(node));
    case 'disk':
      return hold(mesh.slowDisk(node, amountMs!), () => mesh.slowDisk(node, 0));
    case 'clock':
      return hold(mesh.setClock(node, amountMs!), () => mesh.setClock(node, 0));

    case 'cut':
    case 'oneWay':
      return hold(mesh.cut([node], others, { oneWay: kind === 'oneWay' }), mesh.heal);
    case 'split':
      return hold(mesh.split([node], others), mesh.heal);

    // The old replicas retire while later faults hit them.
    case 'upgrade':
      return within(supervisor.upgrade(agent!), replicaStartMs);
    case 'replicaCrash':
      return supervisor.crashReplica(agent!);

    case 'modelRestart':
      return hold(provider.server?.stop(), () => provider.server?.start({ loadMs: 500 }));
    default:
      return hold(undefined, provider.server?.fail(modelFailures[kind]) ?? (() => undefined));
  }
}
