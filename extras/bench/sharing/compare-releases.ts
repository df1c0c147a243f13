/**
 * `node extras/bench/sharing/compare-releases.ts OTHER/cli/ampmesh.js`: the time that two nodes add to the first token,
 * against two nodes of another release. The ways take turns in a random order, so that the machine's load hits all.
 */
import assert from 'node:assert/strict';
import { loadavg } from 'node:os';
import { resolve } from 'node:path';
import { medianOf } from '../../../analysis/statistics.ts';
import { json, print } from '../../../cli/screen.ts';
import { round } from '../report.ts';
import { type BenchMesh, startBenchMesh } from './bench-mesh.ts';
import { shareServers, targetOf, teachRouter } from './models.ts';
import { closeConnections, type Target, timeStream } from './paced-server.ts';

const warmUpRounds = 100;
const rounds = 600;
const ratings = 40;
/** About 120 KB, as in the session of a coding assistant. */
const longHistory = Array.from({ length: 30 }, (_, at) => [
  { role: 'assistant', tool_calls: [{ id: `call_${at}`, function: { name: 'read', arguments: '{}' } }] },
  { role: 'tool', tool_call_id: `call_${at}`, content: 'one line of a file\n'.repeat(200) },
]).flat();

const [other] = process.argv.slice(2);
assert(other !== undefined, 'Name the ampmesh.js of the other release.');

const meshes: BenchMesh[] = [];
try {
  let url = '';
  for (const command of [undefined, resolve(other)]) {
    const mesh = await startBenchMesh([], command);
    meshes.push(mesh);
    url = (await shareServers(mesh, 'paced', [1], 100))[0]!.url;
    await teachRouter(mesh, ratings);
  }

  const targets = [{ url, key: 'none' }, ...meshes.map((mesh) => targetOf(mesh))];
  for (const history of [[], longHistory])
    for (const model of ['ampmesh:auto', 'paced']) print(json(await compare(targets, model, history)));
} finally {
  closeConnections();
  for (const mesh of meshes.reverse()) await mesh.stop();
}

async function compare(targets: readonly Target[], model: string, history: readonly object[]) {
  const ways = targets.map((target) => ({ target, times: [] as number[] }));
  for (let turn = -warmUpRounds; turn < rounds; turn += 1) {
    const drawn = ways.map((way) => ({ ...way, lot: Math.random() })).sort((a, b) => a.lot - b.lot);
    for (const { target, times } of drawn) {
      const ms = await timeStream(target, model, 1, history);
      if (turn >= 0) times.push(ms);
    }
  }

  const [directMs, ownMs, otherMs] = ways.map(({ times }) => medianOf(times)) as [number, number, number];
  return {
    model,
    messages: history.length + 1,
    addedMs: round(ownMs - directMs),
    otherAddedMs: round(otherMs - directMs),
    ratio: round((ownMs - directMs) / (otherMs - directMs)),
    loadAverage: round(loadavg()[0]!),
  };
}
