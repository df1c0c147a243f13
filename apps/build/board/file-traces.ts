/** Decaying traces (stigmergy) on the files that agents edit. They steer later claims and reserve nothing. */
import type { Agent } from '../../../client/connection/index.ts';
import { openMemory } from '../../../client/graph/index.ts';
import { queueLimits } from '../../../protocol/queue/requests.ts';
import { type Board, keyOfPath, nameOfBoard } from './board.ts';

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

/** Recent edits by other agents of the files whose paths begin with `prefix`, the strongest trace first. */
export async function listFreshEdits(board: Board, prefix = '') {
  if (keyOfPath(prefix).length > queueLimits.keyLengthMax) return [];
  const agent = await board.connection.agent();
  return (await senseEdits(agent, `${board.name}/${prefix.normalize()}`))
    .map((edit) => ({ ...edit, editors: edit.editors.filter((did) => did !== agent.did) }))
    .filter(({ editors }) => editors.length > 0);
}

/** The files that other agents edited recently, the strongest trace first. */
export async function listFreshPaths(board: Board): Promise<string[]> {
  return (await listFreshEdits(board))
    .map(({ path }) => path)
    .filter((path) => keyOfPath(path).length <= queueLimits.keyLengthMax)
    .slice(0, queueLimits.keysMax);
}

/** The files that each agent edited recently, in any repository. */
export async function listEditsByAgent(agent: Agent): Promise<ReadonlyMap<string, readonly string[]>> {
  const paths = new Map<string, string[]>();
  for (const { path, editors } of await senseEdits(agent, nameOfBoard(''))) {
    for (const editor of editors) paths.set(editor, [...(paths.get(editor) ?? []), path]);
  }
  return paths;
}

async function senseEdits(agent: Agent, prefix: string) {
  const traces = await openMemory(agent, 'commons').sense(prefix, true);
  return traces
    .filter((trace) => trace.kind === kind && trace.amount >= freshAmountMin)
    .sort((a, b) => b.amount - a.amount)
    .map(({ location, authors, amount }) => ({
      path: location.slice(location.indexOf('/') + 1),
      editors: authors,
      freshForMs: halfLifeMs * Math.log2(amount / freshAmountMin),
    }));
}
