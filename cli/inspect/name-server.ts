import type { SharedModel } from '../../protocol/models/shared-models.ts';

/** Names a model's server by its machine, with as much more as tells it from the other servers of `models`. */
export function nameServer(
  { machine, server, credential }: SharedModel,
  models: readonly SharedModel[],
): string {
  const neighbours = models.filter(
    (other) => other.machine === machine && other.credential.agent !== credential.agent,
  );
  if (server === undefined || neighbours.length === 0) return machine;

  const hasTwin = neighbours.some((other) => other.server?.name === server.name);
  return `${server.name}${hasTwin ? `:${server.port}` : ''} on ${machine}`;
}
