/** Decaying traces (stigmergy) on the files that agents edit. They steer later claims and reserve nothing. */
import { openMemory } from '../../../client/graph/index.ts';
import { queueLimits } from '../../../protocol/queue/requests.ts';
import { type Board, keyOfPath } from './board.ts';

const kind = 'edited';
const halfLifeMs = 15 * 60_000;
/** One edit stays fresh for two half-lives. */
const freshAmountMin = 0.25;
/** Traces per call. A larger change, such as a reformatting, says little about any one file. */
const depositsMax = 100;

export async function leaveTraces(board: Board, paths: readonly string[]): Promise<void> {
  const commons = openMemory(await board.connection.agent(), 'commons');
  const short = paths.filter((path) => keyOfPath(path).length <= queueLimits.keyLengthMax);
  await Promise.all(
    short
      .slice(0, depositsMax)
      .map((path) =>
        commons.deposit({ location: `${board.name}/${path.normalize()}`, kind, amount: 1, halfLifeMs }),
      ),
  );
}

/** The files that other agents edited recently, the strongest trace first. */
export async function listFreshPaths(board: Board): Promise<string[]> {
  const agent = await board.connection.agent();
  const traces = await openMemory(agent, 'commons').sense(`${board.name}/`, true);
  return traces
    .filter(
      (one) =>
        one.kind === kind && one.amount >= freshAmountMin && one.authors.some((did) => did !== agent.did),
    )
    .sort((a, b) => b.amount - a.amount)
    .map(({ location }) => location.slice(board.name.length + 1))
    .filter((path) => keyOfPath(path).length <= queueLimits.keyLengthMax)
    .slice(0, queueLimits.keysMax);
}
