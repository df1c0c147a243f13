/** The sentence model's vectors for benchmarks, kept in a file: a text costs 0.1 s once. */
import { appendFileSync, mkdirSync, readFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { quantizeDense, sentenceSpace } from '../../discovery/embed/index.ts';
import { readVector, writeVector } from '../../discovery/vector-annex.ts';
import { isSentenceModelInstalled, loadSentenceModel } from '../../node/adapters/embedders/index.ts';

/** By text, as an annex carries them; `undefined` where a node would run without the model. */
export async function embedByModel(
  texts: readonly string[],
  progress?: (line: string) => void,
): Promise<ReadonlyMap<string, Int8Array> | undefined> {
  if (process.env.AMPMESH_EMBEDDER === 'builtin' || !isSentenceModelInstalled()) return undefined;
  const folder = join(process.env.AMPMESH_HOME ?? join(homedir(), '.ampmesh'), 'model');
  const file = join(folder, `bench-${sentenceSpace}.jsonl`);
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  const rows = readFileSync(file, { encoding: 'utf8', flag: 'a+' }).split('\n').slice(0, -1);
  const known = new Map(
    rows
      .map((row) => JSON.parse(row) as [string, string])
      .map(([text, vector]) => [text, readVector(vector)!]),
  );
  const missing = [...new Set(texts)].filter((text) => !known.has(text));
  const embed = await loadSentenceModel();
  for (const [at, text] of missing.entries()) {
    if (at % 100 === 0)
      progress?.(`The model has ${missing.length - at} texts to read; they are kept in ${file}.`);
    known.set(text, quantizeDense(await embed(text)));
    appendFileSync(file, `${JSON.stringify([text, writeVector(known.get(text)!)])}\n`);
  }
  return known;
}
