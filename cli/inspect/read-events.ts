/** Reads the stored events of several nodes as one list. */
import type { NodeAccess } from '../../node/local/local-nodes.ts';
import { readView, request } from '../../node/local/node-client.ts';
import type { MeshEvent } from '../../node/runtime/core/index.ts';
import { note } from '../terminal/screen.ts';

/** How much longer than the first node the others may take. A frozen node must not hide the events about it. */
const graceMs = 3_000;

export async function readEvents(all: readonly NodeAccess[]) {
  const late = new AbortController();
  const probes = all.map((node) => request(node, '/events?limit=1', { signal: late.signal }));
  await Promise.any(probes).catch(({ errors }: AggregateError) => Promise.reject(errors[0]));
  const timer = setTimeout(() => late.abort(), graceMs);
  const answers = await Promise.allSettled(probes);
  clearTimeout(timer);

  for (const [at, answer] of answers.entries()) {
    if (answer.status === 'rejected') {
      note(`The events of ${all[at]!.name} are missing. ${answer.reason.what ?? answer.reason}`);
    }
  }

  const nodes = all.filter((_, at) => answers[at]!.status === 'fulfilled');
  const logs = await Promise.all(
    nodes.map((node) => readView<MeshEvent[]>(node, '/events?since=-1&limit=20000')),
  );
  return { nodes, events: logs.flat().sort((a, b) => a.atMs - b.atMs || a.seq - b.seq) };
}
