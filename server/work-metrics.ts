/**
 * Prometheus metrics of the mesh's batches and shared models. The leader of the keepers exports them, because the
 * machines of a Slurm job cannot be scraped. While a mesh has no keepers, each node exports its own models.
 */
import { Gauge, Registry } from 'prom-client';
import { listOpenBatches } from '../apps/batches/list-open-batches.ts';
import { inputStates } from '../apps/batches/stored-batch.ts';
import { connectAgent, createAgentKey } from '../client/connection/index.ts';
import { readView } from '../node/local/node-client.ts';
import type { RunningNode } from '../node/start-node.ts';
import type { SharedModel } from '../protocol/models/shared-models.ts';

/** Well within Prometheus's default of 10 s for a scrape. */
const keepersMs = 2_000;

const modelGauges = {
  slots: ['slots', 'Calls that the servers of a model run at once.'],
  running: ['busy_slots', 'Calls that they are running.'],
  waiting: ['waiting_calls', 'Calls that wait for a slot.'],
} as const;

export async function renderWorkMetrics(node: RunningNode): Promise<string> {
  const { keeping } = node.peer;
  const group = keeping.made?.machine.group;
  const isLeader = group?.leader === node.did;
  if (group !== undefined && !isLeader) return '';

  const registry = new Registry();
  const results = await Promise.allSettled([
    observeModels(registry, node, isLeader),
    isLeader && keeping.hasOpenFlows && observeBatches(registry, node),
  ]);

  const help = '1 if the metrics of batches or models could not be read, and are missing.';
  const failure = new Gauge({ name: 'ampmesh_work_metrics_failed', help, registers: [registry] });
  failure.set(Number(results.some(({ status }) => status === 'rejected')));
  return registry.metrics();
}

async function observeModels(registry: Registry, node: RunningNode, hasAll: boolean): Promise<void> {
  const { agentUrl, httpUrl, token } = node;
  const all = await readView<SharedModel[]>({ agentUrl, httpUrl, token, name: '' }, '/shared-models?load');
  const answering = all.filter((model) => model.running !== undefined && (hasAll || model.node === node.did));

  for (const [field, [name, help]] of Object.entries(modelGauges)) {
    const labelNames = ['model', 'machine'];
    const gauge = new Gauge({ name: `ampmesh_model_${name}`, help, labelNames, registers: [registry] });
    for (const model of answering) {
      gauge.inc({ model: model.name, machine: model.machine }, model[field as keyof typeof modelGauges] ?? 0);
    }
  }
}

async function observeBatches(registry: Registry, { agentUrl: url, token }: RunningNode): Promise<void> {
  const key = await createAgentKey();
  const agent = await connectAgent({ nodes: [{ url, token }], name: 'metrics', key, transient: true });
  const batches = await listOpenBatches(agent, keepersMs).finally(() => agent.close());

  const gauge = new Gauge({
    name: 'ampmesh_batch_inputs',
    help: 'The inputs of each batch that has not ended, by state.',
    labelNames: ['batch', 'skill', 'state'],
    registers: [registry],
  });
  for (const { id, skill, counts } of batches) {
    for (const state of inputStates) gauge.set({ batch: id, skill, state }, counts[state]);
  }
}
