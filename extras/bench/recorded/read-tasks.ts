/** Reads public recordings of several models' replies to the same items, with each data set's own grades. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { EvalCase } from '../../../analysis/cases.ts';
import { scoreReply } from '../../../cli/eval/try-agents.ts';
import { readRecording } from './read-recording.ts';

export interface RecordedItem {
  readonly one: EvalCase;
  /** One for each model, as recorded. */
  readonly replies: readonly string[];
  /** Whether a model's reply is right. Where the data allows, this does not use the mesh's own reader. */
  isRight(model: number): boolean;
}

export interface RecordedTask {
  readonly models: readonly string[];
  readonly items: readonly RecordedItem[];
}

const read = (...path: string[]) => JSON.parse(readFileSync(join(...path), 'utf8'));
const toCase = (ask: string, answers: readonly string[]) => ({
  ask,
  answers,
  attach: [],
  expect: [],
  avoid: [],
  facts: [],
});

export function readExam(folder: string, models: readonly string[]): RecordedTask {
  const { cases, repliesOf } = readRecording(folder, models);
  const items = cases.map((one, at): RecordedItem => {
    const replies = models.map((model) => repliesOf(model)[at]!);
    return { one, replies, isRight: (model) => scoreReply(one, replies[model]!) === 1 };
  });
  return { models, items };
}

/** A folder of ZeroEval's `result_dirs`. A reply is right if its field `answer` is the number or the literal. */
export function readZeroEval(folder: string, models: readonly string[]): RecordedTask {
  type Row = { id: string; chat_history: [string]; answer: string; output: [string] };
  const files = models.map(
    (model) => new Map((read(folder, `${model}.json`) as Row[]).map((row) => [row.id, row])),
  );
  const items = [...files[0]!.values()].map(({ id, chat_history: [ask], answer: stated }): RecordedItem => {
    const [, number] = /^#+ (.+)$/.exec(stated) ?? [];
    const replies = files.map((rows) => rows.get(id)!.output[0]);
    const plain = (text: string) =>
      number === undefined
        ? text
            .replaceAll('\\"', '"')
            .replace(/^['"](.*)['"]$/s, '$1')
            .replaceAll('"', "'")
            .replaceAll(/(?<=[,:]) /g, '')
        : Number(/-?[\d.]*\d/.exec(text.replaceAll(/[,$]/g, ''))?.[0]);
    const fieldOf = (reply: string) =>
      [...reply.matchAll(/"answer":\s*(?:"(.*)"|(.*?)),?\s*(?:\}|$)/gm)].at(-1)?.slice(1).join('');
    return {
      ...{ one: toCase(ask, [number ?? stated]), replies },
      isRight(model) {
        const field = fieldOf(replies[model]!);
        return field !== undefined && plain(field) === plain(number ?? stated);
      },
    };
  });
  return { models, items };
}

/** EVOUNA's `TQ.json`, whose replies people have graded. */
export function readTrivia(file: string): RecordedTask {
  const models = ['fid', 'gpt35', 'chatgpt', 'gpt4', 'newbing'];
  const rows = (read(file) as Record<string, unknown>[]).filter(({ improper }) => improper !== true);
  const items = rows.map(
    (row): RecordedItem => ({
      one: toCase(String(row.question), String(row.golden_answer).split('/').filter(Boolean)),
      replies: models.map((model) => String(row[`answer_${model}`] ?? '')),
      isRight: (model) => row[`judge_${models[model]}`] === true,
    }),
  );
  return { models, items };
}

/** A folder of AltTest's `data`. The right label is the one that most people gave; items with a tie are left out. */
export function readAnnotations(folder: string): RecordedTask {
  type Labels = Record<string, Record<string, string>>;
  const people = Object.values(read(folder, 'human_annotations.json') as Labels);
  const llms = read(folder, 'llm_annotations.json') as Labels;
  const models = Object.keys(llms);
  const options = [...new Set(Object.values(llms).flatMap(Object.values))];
  const items = Object.keys(llms[models[0]!]!)
    .sort()
    .flatMap((id): RecordedItem[] => {
      // The people and the LLMs had different names for one label.
      const given = people.flatMap((labels) => labels[id]?.replace('No response', 'Ignore') ?? []);
      const [first, second] = [...Map.groupBy(given, String).values()].sort((a, b) => b.length - a.length);
      if (first === undefined || first.length === second?.length) return [];
      const replies = models.map((model) => llms[model]![id]!);
      const one = { ...toCase(`Label the item.\n\n${id}`, [first[0]!]), options };
      return [{ one, replies, isRight: (model) => replies[model] === first[0] }];
    });
  return { models, items };
}
