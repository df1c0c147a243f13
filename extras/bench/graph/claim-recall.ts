/**
 * How often a reworded problem finds its note, as a claim and as a file in a shared folder, with the same embedding model.
 * The data folder has `notes.jsonl` (id, title, body) and `queries.jsonl` (title, body, and the note's id as `match`).
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { PassageIndex } from '../../../apps/documents/host/passage-index.ts';
import { searchPassages } from '../../../apps/documents/host/search/search-passages.ts';
import { quantizeDense } from '../../../discovery/embed/index.ts';
import { openSentenceEmbedder, openWordVectors } from '../../../node/adapters/embedders/index.ts';
import type { DenseEmbedder } from '../../../node/runtime/discovery/index.ts';
import { createMeshPeer } from '../../../node/runtime/mesh-peer.ts';
import { PeerWorld } from '../../../sim/peers/index.ts';
import { atLeast, type BenchReport, describeMachine } from '../report.ts';
import { equipmentText, serialOf, thingOf } from './write-large-log.ts';

interface Note {
  readonly id: string;
  readonly title: string;
  readonly body: string;
  readonly match?: string | null;
}

export interface RecallModel {
  readonly space: string;
  readonly dimensions: number;
  embedAll(texts: readonly string[]): Promise<readonly Float32Array[]>;
}

const limit = 5;
const serials = { claims: 400, questions: 40 };
const textOf = ({ title, body }: Note) => `${title}\n${body}`.trim();

export async function runRecallBench(data: string, progress?: (line: string) => void): Promise<BenchReport> {
  const model = await openSentenceEmbedder();
  return measureRecall(data, model, progress).finally(() => model.stop());
}

export async function measureRecall(
  data: string,
  model: RecallModel,
  progress?: (line: string) => void,
): Promise<BenchReport> {
  const read = (name: string): Note[] =>
    readFileSync(join(data, name), 'utf8')
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line));
  const notes = read('notes.jsonl');
  const queries = read('queries.jsonl').filter(({ match }) => match);

  const equipment = Array.from({ length: serials.claims }, (_, n) => ({
    id: serialOf(n),
    title: '',
    body: equipmentText(n),
  }));
  const questions = Array.from({ length: serials.questions }, (_, at) => {
    const n = 9 * at;
    return {
      id: '',
      title: '',
      body: `Is anything wrong with the ${thingOf(n)} ${serialOf(n)}?`,
      match: serialOf(n),
    };
  });

  const known = new Map<string, Float32Array>();
  async function embed(text: string): Promise<Int8Array> {
    if (!known.has(text)) known.set(text, (await model.embedAll([text]))[0]!);
    return quantizeDense(known.get(text)!);
  }

  progress?.('embedding');
  for (const note of [...notes, ...queries, ...equipment, ...questions]) await embed(textOf(note));

  const figures: Record<string, number> = {};
  function count(name: string, asked: readonly Note[], found: readonly string[][]): void {
    for (const first of [1, limit])
      figures[`${name} recall@${first}`] =
        asked.filter(({ match }, at) => found[at]!.slice(0, first).includes(match!)).length / asked.length;
  }

  count('graph', queries, searchGraph(notes, queries, replay(model, known)));
  count('graph without a model', queries, searchGraph(notes, queries));
  count('serial numbers', questions, searchGraph(equipment, questions, replay(model, known)));
  progress?.(JSON.stringify(figures));
  count('folder', queries, await searchFolder(notes, queries, model, embed));

  const goals = [
    atLeast(
      'recall@5 of the graph, against a folder',
      figures['graph recall@5']!,
      figures['folder recall@5']!,
    ),
    atLeast('recall@5 of serial numbers', figures['serial numbers recall@5']!, 1),
  ];
  return { bench: 'memory', machine: describeMachine(), figures, goals };
}

/** The model's vectors, for a node in virtual time. */
function replay({ space, dimensions }: RecallModel, known: ReadonlyMap<string, Float32Array>): DenseEmbedder {
  let listener: Parameters<DenseEmbedder['start']>[0];
  return {
    space,
    dimensions,
    start(next) {
      listener = next;
    },
    embed: (request, texts) =>
      listener({ type: 'embedded', request, vectors: texts.map((text) => known.get(text)!) }),
  };
}

function searchGraph(notes: readonly Note[], queries: readonly Note[], embedder?: DenseEmbedder): string[][] {
  const world = new PeerWorld({
    seed: 1,
    peerCount: 1,
    link: { latency: { kind: 'constant', ms: 1 } },
    createPeer: (components, init) =>
      createMeshPeer({ ...components, vectors: openWordVectors(), embedder }, init),
  });
  const peer = world.boot(0);
  const attached = peer.local.attachHosted('writer', undefined);
  if (!attached.ok) throw new Error(attached.refusal.message);

  for (const note of notes)
    peer.memory.serve(attached.value.agent, {
      type: 'claim',
      space: 'commons',
      claim: { id: note.id, type: 'fact', text: textOf(note) },
    });

  return queries.map((query) => {
    const filter = { space: 'commons' };
    peer.memory.prepare('graph', filter, textOf(query), () => undefined);
    world.kernel.runFor(5_000);

    const found = peer.memory.look('graph', filter, textOf(query), limit);
    if (!found.ok || found.value.explain.pendingEmbeddings) throw new Error('the graph is not ready');
    return (found.value.items as { id: string }[]).map(({ id }) => id.split('/')[1]!);
  });
}

async function searchFolder(
  notes: readonly Note[],
  queries: readonly Note[],
  model: RecallModel,
  embed: (text: string) => Promise<Int8Array>,
): Promise<string[][]> {
  const index = new PassageIndex(':memory:');
  index.vectors.setSpace(model.space);
  index.vectors.load(model.dimensions);
  for (const { id, title, body } of notes)
    index.put(id, '', { excerpts: [{ file: id, title, text: body || title }], unread: [] });
  for (const { id, text } of index.unembedded(notes.length)) index.vectors.set([[id, await embed(text)]]);

  const found: string[][] = [];
  for (const query of queries)
    found.push((await searchPassages(index, textOf(query), { limit }, embed)).map(({ file }) => file));

  index.close();
  return found;
}
