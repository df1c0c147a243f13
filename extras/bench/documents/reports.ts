/**
 * `bench documents-reports`: how fast `ampmesh share` indexes 20 quarterly reports, and whether a search finds the pages
 * with the evidence. The reports and questions are `sec-10-q/data/v1` of https://github.com/docugami/KG-RAG-datasets (MIT).
 *
 * `report-pages.jsonl` is model-labelled. It has the first 60 questions of a seeded shuffle that are about one report and
 * whose reference answer has evidence. Each entry of `pages` is one fact, with the pages that state it.
 */

import { readdirSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parse } from 'csv-parse/sync';
import { meanOf } from '../../../analysis/statistics.ts';
import { type Excerpt, findOwners, searchDocuments } from '../../../apps/documents/client/index.ts';
import { extractDocument } from '../../../apps/documents/host/extract/extract-document.ts';
import { Database } from '../../../apps/documents/host/search/database.ts';
import { tokenizer, toPhrase } from '../../../apps/documents/host/search/words.ts';
import { listTerms } from '../../../discovery/internal.ts';
import { atLeast, atMost, type BenchReport, describeMachine, skippedGoal } from '../report.ts';
import { startOwnerMesh } from './owner-mesh.ts';
import { writeSyntheticFolder } from './synthetic-text.ts';

interface Labelled {
  /** The question's row in `qna_data.csv`, starting at 1 below the header. */
  readonly row: number;
  readonly split: 'tuning' | 'test';
  readonly file: string;
  readonly pages: readonly (readonly number[])[];
  readonly question: string;
}

type Search = (question: string) => Promise<readonly Pick<Excerpt, 'file' | 'page'>[]>;

export interface ReportsBenchInit {
  /** @default synthetic text, which only shows that indexing works */
  readonly data?: string | undefined;
  /** The folder of another release, whose owner is measured too. */
  readonly release?: string | undefined;
}

export async function runReportsBench({ data, release }: ReportsBenchInit): Promise<BenchReport> {
  const questions = data === undefined ? [] : readLabelled(data);
  const folder = data === undefined ? undefined : resolve(data, 'docs');
  const own = await measureOwner(folder, questions);
  const other =
    release === undefined ? {} : await measureOwner(folder, questions, resolve(release, 'cli/ampmesh.js'));
  const bm25 = folder === undefined ? {} : await measureBm25(folder, questions);
  const goals = [
    data === undefined
      ? skippedGoal('test.recallAt5', '>= 0.7', 'it needs --data')
      : atLeast('test.recallAt5', own['test.recallAt5']!, 0.7),
    atMost('wordsSeconds', own.wordsSeconds!, 60),
    release === undefined
      ? skippedGoal('release / own indexing time', '>= 2', 'it needs --release')
      : atLeast('release / own indexing time', other.indexingSeconds! / own.indexingSeconds!, 2),
  ];
  const figures = { ...own, ...prefix('bm25', bm25), ...prefix('release', other) };
  return { bench: 'documents-reports', machine: describeMachine(), figures, goals };
}

function readLabelled(data: string): readonly Labelled[] {
  const rows: { Question: string }[] = parse(readFileSync(join(data, 'qna_data.csv')), {
    bom: true,
    columns: true,
  });
  return readFileSync(new URL('report-pages.jsonl', import.meta.url), 'utf8')
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line))
    .map((label) => ({ ...label, question: rows[label.row - 1]!.Question }));
}

async function measureOwner(
  given: string | undefined,
  questions: readonly Labelled[],
  command?: string,
): Promise<Record<string, number>> {
  const mesh = await startOwnerMesh(1);
  try {
    const folder = given ?? join(mesh.folder, 'synthetic');
    if (given === undefined) writeSyntheticFolder(folder, 300);
    const startMs = performance.now();
    const owner = mesh.spawnOwner(folder, { command });
    await owner.untilLogged(' shares ');
    const wordsSeconds = (performance.now() - startMs) / 1_000;
    await owner.untilLogged('hybrid search');
    const indexingSeconds = (performance.now() - startMs) / 1_000;
    const asker = await mesh.attach('asker');
    while ((await findOwners(asker, 'any')).length === 0) await sleep(100);
    const search: Search = async (text) =>
      (await searchDocuments(asker, text, { timeoutMs: 30_000 })).passages;
    return { wordsSeconds, indexingSeconds, ...(await measureRecall(questions, search)) };
  } finally {
    await mesh.stop();
  }
}

/** One FTS5 index of the same passages, with file names and titles weighted three times. */
async function measureBm25(folder: string, questions: readonly Labelled[]) {
  const db = new Database(
    ':memory:',
    `CREATE VIRTUAL TABLE words USING fts5(file, title, text, page UNINDEXED, ${tokenizer})`,
  );
  try {
    for (const name of readdirSync(folder))
      for (const { file, title = '', text, page = 0 } of (
        await extractDocument(name, readFileSync(join(folder, name)))
      ).excerpts)
        db.run('INSERT INTO words VALUES (?, ?, ?, ?)', file, title, text, page);
    return await measureRecall(questions, async (question) =>
      db.all(
        'SELECT file, page FROM words WHERE words MATCH ? ORDER BY bm25(words, 3, 3, 1) LIMIT 5',
        [...listTerms(question).keys()].map(toPhrase).join(' OR '),
      ),
    );
  } finally {
    db.close();
  }
}

async function measureRecall(
  questions: readonly Labelled[],
  search: Search,
): Promise<Record<string, number>> {
  const figures: Record<string, number> = {};
  for (const [split, own] of Map.groupBy(questions, (one) => one.split)) {
    const [recalls, firsts] = [[] as number[], [] as number[]];
    for (const { question, file, pages } of own) {
      const found = (await search(question)).slice(0, 5);
      const isFound = (fact: readonly number[]) =>
        found.some((one) => one.file === file && fact.includes(one.page!));
      recalls.push(pages.filter(isFound).length / pages.length);
      firsts.push(Number(found[0]?.file === file));
    }
    Object.assign(figures, prefix(split, { recallAt5: meanOf(recalls), rightFileFirst: meanOf(firsts) }));
  }
  return figures;
}

const prefix = (name: string, figures: Record<string, number>) =>
  Object.fromEntries(Object.entries(figures).map(([figure, value]) => [`${name}.${figure}`, value]));
