/**
 * `bench documents-scale`: one `ampmesh share` process with 100,000 passages of synthetic text, searched through a node.
 * Its vectors come from a local stand-in for an embeddings service, which hashes words: the real model would take half
 * an hour. The indexing rate is measured on a smaller folder with the real model.
 */
import { once } from 'node:events';
import { appendFileSync, readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { medianOf } from '../../../analysis/statistics.ts';
import { searchDocuments } from '../../../client.ts';
import { sentenceDimensions } from '../../../discovery/embed/index.ts';
import { annexBucket, recordBucket } from '../../../discovery/gossip/gossip-index.ts';
import { sentenceModels } from '../../../node/adapters/embedders/index.ts';
import { fetchModelFiles } from '../../../node/adapters/embedders/model-files.ts';
import { defaultModelHome } from '../../../node/adapters/embedders/sentence-embedder.ts';
import { loadSentenceModel } from '../../../node/adapters/embedders/sentence-model.ts';
import { openSqliteStore } from '../../../node/adapters/sqlite-store.ts';
import { atLeast, atMost, type BenchReport, describeMachine, skippedGoal } from '../report.ts';
import { startOwnerMesh } from './owner-mesh.ts';
import { queryFor, writeSyntheticFolder } from './synthetic-text.ts';

type Mesh = Awaited<ReturnType<typeof startOwnerMesh>>;
const queryCount = 50;

export async function runLargeOwnerBench({
  passageCount = 100_000,
  embeddedCount = 1_000,
} = {}): Promise<BenchReport> {
  const mesh = await startOwnerMesh(1);
  try {
    const large = await measureLargeOwner(mesh, passageCount);
    const announcedKB = (await measureAnnounced(mesh)) / 1_000;
    const rates =
      process.env.AMPMESH_EMBEDDER === 'builtin' ? undefined : await measureIndexing(embeddedCount);
    const goals = [
      atMost('search.medianMs', large['search.medianMs'], 300),
      atMost('peakMB', large.peakMB, 1_000),
      atMost('announcedKB', announcedKB, 256),
      atMost('editSearchableMs', large.editSearchableMs, 5_000),
      rates === undefined
        ? skippedGoal('indexing / bare', '≥ 0.7', 'no embedding model')
        : atLeast('indexing / bare', rates['indexing.perSecond'] / rates['bare.perSecond'], 0.7),
    ];
    return {
      bench: 'documents-scale',
      machine: describeMachine(),
      figures: { ...large, announcedKB, ...rates },
      goals,
    };
  } finally {
    await mesh.stop();
  }
}

async function measureLargeOwner(mesh: Mesh, passageCount: number) {
  const folder = join(mesh.folder, 'large');
  const paragraphs = writeSyntheticFolder(folder, passageCount);
  const service = createServer(async (request, response) => {
    const { input } = (await json(request)) as { input: string[] };
    response.end(
      JSON.stringify({ data: input.map((text, index) => ({ index, embedding: hashWords(text) })) }),
    );
  }).listen(0, '127.0.0.1');
  await once(service, 'listening');
  const env = {
    AMPMESH_EMBEDDER: 'remote',
    AMPMESH_EMBEDDER_MODEL: 'hashed-words',
    AMPMESH_EMBEDDER_URL: `http://127.0.0.1:${(service.address() as AddressInfo).port}`,
  };
  const startMs = performance.now();
  const { child: owner, untilLogged } = mesh.spawnOwner(folder, { env });
  try {
    await untilLogged('hybrid search');
    const indexingSeconds = (performance.now() - startMs) / 1_000;
    const asker = await mesh.attach('asker');
    const times: number[] = [];
    let [foundCount, linkedCount] = [0, 0];
    for (let at = 0; at < queryCount; at++) {
      const { text } = paragraphs[Math.floor((at * passageCount) / queryCount)]!;
      const askedMs = performance.now();
      const { passages } = await searchDocuments(asker, queryFor(text));
      times.push(performance.now() - askedMs);
      linkedCount += Number(passages.some(({ via }) => via !== undefined));
      foundCount += Number(passages.slice(0, 3).some((one) => one.text === text));
    }
    appendFileSync(join(folder, '0.md'), '\n\nThe quokka guards the lighthouse.');
    const editedMs = performance.now();
    while (!(await searchDocuments(asker, 'quokka lighthouse')).passages[0]?.text.includes('quokka')) {
      if (owner.exitCode !== null) throw new Error('The owner has ended.');
      await sleep(50);
    }
    return {
      passages: passageCount,
      indexingSeconds,
      'search.medianMs': medianOf(times),
      'search.slowestMs': Math.max(...times),
      'search.foundInFirst3': foundCount / queryCount,
      'search.withLinkedResults': linkedCount / queryCount,
      editSearchableMs: performance.now() - editedMs,
      peakMB: Number(/VmHWM:\s*(\d+)/.exec(readFileSync(`/proc/${owner.pid}/status`, 'utf8'))![1]) / 1_000,
    };
  } finally {
    service.close().closeAllConnections();
  }
}

/** The signed records and vectors that the node stored and gossiped, in base64 as they travel. */
async function measureAnnounced(mesh: Mesh): Promise<number> {
  await mesh.nodes[0]!.stop();
  const store = openSqliteStore({ file: join(mesh.folder, 'n0', 'node.sqlite') });
  const rows = [recordBucket, annexBucket].flatMap((bucket) => store.scan(bucket, '', '', 1_000));
  store.close();
  return rows.reduce((sum, { value }) => sum + (4 * value.length) / 3, 0);
}

/** The bare rate is that of the model in this process, without reading, sockets or SQLite. */
async function measureIndexing(count: number) {
  const mesh = await startOwnerMesh(1);
  try {
    const folder = join(mesh.folder, 'small');
    const paragraphs = writeSyntheticFolder(folder, count);
    const model = sentenceModels.auto;
    const bareMs = performance.now();
    const embed = await loadSentenceModel(model, await fetchModelFiles(model, { home: defaultModelHome() }));
    for (const { text } of paragraphs) await embed(text);
    const indexingMs = performance.now();
    await mesh.share('small', folder);
    return {
      'bare.perSecond': (1_000 * count) / (indexingMs - bareMs),
      'indexing.perSecond': (1_000 * count) / (performance.now() - indexingMs),
    };
  } finally {
    await mesh.stop();
  }
}

function hashWords(text: string): number[] {
  const vector = new Array<number>(sentenceDimensions).fill(0);
  for (const word of new Set(text.match(/\w+/g))) {
    const hash = [...word].reduce((sum, char) => (Math.imul(sum, 31) + char.charCodeAt(0)) >>> 0, 7);
    vector[hash % sentenceDimensions]! += 1;
  }
  return vector;
}
