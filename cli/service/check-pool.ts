/** Servers that have a model of one name form a pool, and share its calls. This keeps another model out of that pool. */
import { describeFailure } from '../../apps/host/backoff.ts';
import type { NodeAccess } from '../../node/local/local-nodes.ts';
import { readView } from '../../node/local/node-client.ts';
import { AmpError } from '../../protocol/errors.ts';
import { countOf } from '../../protocol/formatting/count-of.ts';
import { isSameModel, type ModelFacts, type SharedModel } from '../../protocol/models/shared-models.ts';
import { note } from '../terminal/screen.ts';

interface CheckPoolInit {
  /** The DIDs of the agents that share this server already. Their models are never refused. */
  readonly ownAgents?: readonly string[] | undefined;
  readonly force?: boolean | undefined;
}

/** Two files of one model can differ in a few tensors. Models of 7B and 8B differ by a tenth. */
const sizeRatioMax = 1.05;

const renameAdvice =
  'Give the model another name at its server: start llama-server with --alias NAME, or vLLM with --served-model-name NAME. With Ollama, run "ollama cp MODEL NAME", and share it with --only NAME.';

/** Writes a number of parameters as in the names of models: 135M, 7.62B. */
export function describeModelSize(size: number | undefined): string {
  return size?.toLocaleString('en', { notation: 'compact', maximumSignificantDigits: 3 }) ?? '';
}

/** Says which pools the models of a server join. @throws AmpError AMP-1502 if a pool has a model of another size */
export async function checkPools(
  node: NodeAccess,
  models: readonly ModelFacts[],
  { ownAgents = [], force }: CheckPoolInit,
): Promise<void> {
  const shared = await readView<readonly SharedModel[]>(node, '/shared-models?down').catch((error) => {
    note(
      `Warning: the mesh may have other models of the same names. The check failed: ${describeFailure(error)}`,
    );
    return [];
  });
  const notes: string[] = [];

  for (const model of models) {
    const pool = shared.filter(({ name }) => isSameModel(name, model.name));
    const others = pool.filter(({ credential }) => !ownAgents.includes(credential.agent));
    const isJoining = others.length === pool.length;
    const conflict = others.find((other) => differsInSize(model, other));

    if (conflict !== undefined && isJoining && !force) throw refuseModel(model, conflict);
    if (conflict !== undefined) notes.push(warnOfMixedPool(model, conflict));
    else if (isJoining && others.length > 0) notes.push(describeJoining(model, others));
  }
  note(...notes);
}

/** Returns one warning for each pool that has models of different sizes. */
export function describeMixedPools(shared: readonly SharedModel[]): string[] {
  return shared.flatMap((model) => {
    const pool = shared.filter(({ name, size }) => size !== undefined && isSameModel(name, model.name));
    const conflict = pool[0] === model ? pool.find((other) => differsInSize(model, other)) : undefined;
    return conflict === undefined ? [] : warnOfMixedPool(model, conflict);
  });
}

function differsInSize({ size: first }: ModelFacts, { size: second }: ModelFacts): boolean {
  if (first === undefined || second === undefined) return false;
  return Math.max(first, second) / Math.min(first, second) > sizeRatioMax;
}

function describeJoining({ name }: ModelFacts, others: readonly SharedModel[]): string {
  const machines = [...new Set(others.map(({ machine }) => machine))].join(', ');
  return `This server joins the pool of ${name}, which has ${countOf(others.length, 'other server')} on ${machines}. A call to ${name} goes to any of them.`;
}

function warnOfMixedPool(model: ModelFacts, other: SharedModel): string {
  const sizes = `${describeModelSize(model.size)} and ${describeModelSize(other.size)}`;
  return `Warning: ${model.name} names different models, with ${sizes} parameters, and a call goes to any of them. ${renameAdvice}`;
}

function refuseModel(model: ModelFacts, other: SharedModel): AmpError {
  return new AmpError(
    'AMP-1502',
    `This server was not shared. Its ${model.name} has ${describeModelSize(model.size)} parameters, and the ${other.name} on ${other.machine} has ${describeModelSize(other.size)}, so calls would go to two different models.`,
    { model: model.name, sizes: [model.size, other.size] },
    undefined,
    `${renameAdvice} To replace the other server, first remove it with "ampmesh remove". If both have the same model, add --force.`,
  );
}
