/** `bench documents`: what federated search finds and how many owners it contacts, beside one index of all documents. */
import { cpSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import * as z from 'zod';
import { meanOf, medianOf } from '../../../analysis/statistics.ts';
import { type Excerpt, findOwners, searchDocuments } from '../../../apps/documents/client/index.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { atLeast, atMost, type BenchReport, describeMachine } from '../report.ts';
import { startOwnerMesh } from './owner-mesh.ts';
import { queryFor, writeSyntheticFolder } from './synthetic-text.ts';

const questionSchema = z.object({
  question: z.string(),
  answers: z.array(z.string()),
  /** `owner/file` of each passage that the answer needs. */
  sources: z.array(z.string()).min(1),
  translations: z.record(z.string(), z.string()).optional(),
});
export type Question = z.infer<typeof questionSchema>;

export interface DocumentsBenchInit {
  /** A folder for each owner, and `questions.jsonl`. @default synthetic text, which only shows that search works */
  readonly data?: string | undefined;
  readonly questionCount?: number;
  readonly progress?: ((line: string) => void) | undefined;
}

/** Gossip needs a moment to bring the last summaries to every node. */
const spreadMs = 3_000;

export async function runDocumentsBench({
  data,
  questionCount,
  progress,
}: DocumentsBenchInit): Promise<BenchReport> {
  const mesh = await startOwnerMesh(3, progress);
  try {
    const folder = data ?? join(mesh.folder, 'synthetic');
    const questions = (data === undefined ? writeSynthetic(folder) : readQuestions(data)).slice(
      0,
      questionCount,
    );
    const owners = readdirSync(folder, { withFileTypes: true }).filter((entry) => entry.isDirectory());
    for (const { name } of owners) {
      await mesh.share(name, join(folder, name));
      cpSync(join(folder, name), join(mesh.folder, 'central', name), { recursive: true });
    }
    const asker = await mesh.attach('asker');
    // Its audience hides the central index from the asker.
    const central = await mesh.share('central', join(mesh.folder, 'central'), [
      (await mesh.attach('other')).did,
    ]);
    do await sleep(spreadMs);
    while ((await findOwners(asker, 'any')).length < owners.length);

    async function search(text: string, followLinks = true) {
      const startMs = performance.now();
      const { passages, asked } = await searchDocuments(asker, text, { followLinks, timeoutMs: 30_000 });
      const found = passages.map((one) => ({ ...one, file: `${one.name}/${one.file}` }));
      return { found, asked, ms: performance.now() - startMs };
    }

    const samples: Record<string, number[]> = {};
    const add = (figure: string, value: number | boolean) => {
      samples[figure] ??= [];
      samples[figure].push(Number(value));
    };
    for (const [at, question] of questions.entries()) {
      const { found, asked, ms } = await search(question.question);
      const baseline = await central.source.search(question.question);
      const figure = question.sources.length === 1 ? 'answerInFirst3' : 'allSourcesInFirst10';
      add(figure, isFound(question, found));
      add(`central.${figure}`, isFound(question, baseline));
      add('asked', asked);
      const direct = await search(question.question, false);
      add('withoutLinks.asked', direct.asked);
      // The weights of the second search were tuned on the questions at even positions.
      for (const part of question.sources.length === 1 ? [] : ['', ...(at % 2 === 1 ? ['test.'] : [])])
        for (const [name, passages] of [
          [part, found],
          [`${part}withoutLinks.`, direct.found],
        ] as const) {
          add(`${name}recallAt5`, recallOf(question, passages.slice(0, 5)));
          add(`${name}allSourcesInFirst8`, recallOf(question, passages.slice(0, 8)) === 1);
        }
      add('ms', ms);
      add('rightFileFirst', question.sources.includes(found[0]?.file ?? ''));
      for (const [language, text] of Object.entries(
        process.env.AMPMESH_EMBEDDER === 'multilingual' ? (question.translations ?? {}) : {},
      ))
        add(
          `rightFileFirst.${language}`,
          question.sources.includes((await search(text)).found[0]?.file ?? ''),
        );
    }
    const { ms = [], ...rest } = samples;
    const means = Object.fromEntries(
      Object.entries(rest).map(([figure, values]) => [figure, meanOf(values)]),
    );
    const figures = { questions: questions.length, owners: owners.length, ...means, medianMs: medianOf(ms) };
    return { bench: 'documents', machine: describeMachine(), figures, goals: goalsFor(means) };
  } finally {
    await mesh.stop();
  }
}

const recallOf = ({ sources }: Question, passages: readonly Excerpt[]) =>
  sources.filter((source) => passages.some(({ file }) => file === source)).length / sources.length;

function isFound({ sources, answers }: Question, passages: readonly Excerpt[]): boolean {
  if (sources.length > 1) return sources.every((source) => passages.some(({ file }) => file === source));
  return passages
    .slice(0, 3)
    .some(({ file, text }) => file === sources[0] && answers.some((one) => text.includes(one)));
}

function goalsFor(figures: Readonly<Record<string, number>>) {
  const ratio = (figure: string, baseline: string, bound: number) =>
    atLeast(`${figure} / ${baseline}`, figures[figure]! / figures[baseline]!, bound);
  const languages = Object.keys(figures).filter((name) => name.startsWith('rightFileFirst.'));
  if (languages.length > 0) return languages.map((name) => ratio(name, 'rightFileFirst', 0.8));
  return figures.answerInFirst3 === undefined
    ? [
        ratio('allSourcesInFirst10', 'central.allSourcesInFirst10', 0.9),
        atLeast('recallAt5', figures.recallAt5!, 0.72),
        atLeast('allSourcesInFirst8', figures.allSourcesInFirst8!, 0.55),
      ]
    : [
        atLeast('answerInFirst3', figures.answerInFirst3, 0.95),
        atMost('withoutLinks.asked', figures['withoutLinks.asked']!, 2.5),
      ];
}

export function readQuestions(folder: string): readonly Question[] {
  const file = join(folder, 'questions.jsonl');
  try {
    return readFileSync(file, 'utf8')
      .trim()
      .split('\n')
      .map((line) => questionSchema.parse(JSON.parse(line)));
  } catch (cause) {
    throw new AmpError(
      'AMP-1502',
      `${file} needs lines with question, answers and sources.`,
      { file },
      cause,
    );
  }
}

function writeSynthetic(folder: string): readonly Question[] {
  return [1, 2, 3, 4, 5, 6, 7, 8].flatMap((seed) =>
    writeSyntheticFolder(join(folder, `owner-${seed}`), 10, seed).map(({ file, text }) => ({
      question: queryFor(text),
      answers: [queryFor(text)],
      sources: [`owner-${seed}/${file}`],
    })),
  );
}
