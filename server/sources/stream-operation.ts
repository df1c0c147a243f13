/** An operation for a command, which then needs no agent of its own. The reply has one JSON event on each line. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Response } from 'express';
import { connectSources } from '../../apps/sources/client/index.ts';
import { connectAgent, createAgentKey, type NodeAddress } from '../../client/connection/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import type { MeshCoverage, SourceEvent, Sources } from '../../protocol/sources/index.ts';

export const streamType = 'application/x-ndjson';
/** The node does its other work between two batches. */
const batchRows = 5_000;

/** Each request has a new agent, as a command's own would be. So it sees a source that was added a moment ago. */
export async function streamOperation(
  node: NodeAddress,
  response: Response,
  signal: AbortSignal,
  operate: (sources: Sources) => Promise<object>,
): Promise<void> {
  const agent = await connectAgent({ nodes: [node], name: 'person', key: await createAgentKey() });
  const send = (event: SourceEvent) => response.write(`${JSON.stringify(event)}\n`);
  const onProgress = (doneCount: number, total: number) =>
    signal.aborted || response.writableEnded || send({ type: 'progress', doneCount, total });
  const onProvisional = (result: { coverage: MeshCoverage; rows?: readonly unknown[] }) =>
    send({
      type: 'provisional',
      result: { ...result, ...(result.rows && { rows: result.rows.slice(0, batchRows) }) },
    });
  response.type(streamType);

  try {
    const result: { rows?: readonly unknown[] } = await operate(
      connectSources(agent, { signal, onProgress, onProvisional }),
    );
    const { rows = [] } = result;
    for (let at = 0; at < rows.length && !signal.aborted; at += batchRows) {
      send({ type: 'rows', rows: rows.slice(at, at + batchRows) });
      await nextTurn();
    }
    send({ type: 'result', result: result.rows ? { ...result, rows: [] } : result });
  } catch (error) {
    send(toErrorEvent(error as Error));
  } finally {
    agent.close();
    response.end();
  }
}

function toErrorEvent(error: Error): SourceEvent {
  if (!(error instanceof AmpError)) return { type: 'error', error: error.message };
  const { code, what, facts, message } = error;
  return { type: 'error', code, error: what, facts, advice: message.slice(`${code} ${what} `.length) };
}
