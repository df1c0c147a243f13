/** `bench discovery`: measures search quality with and without the embedding model, and for each vector layer alone. */
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { examplesOf } from '../../../discovery/capability-record.ts';
import {
  builtinDimensions,
  compareQuantized,
  mixExamples,
  multilingualSpace,
  quantizeDense,
  wordsSpace,
} from '../../../discovery/embed/index.ts';
import { embedLayers } from '../../../discovery/layered-vector.ts';
import { fitThresholdOf } from '../../../discovery/query.ts';
import { openWordVectors } from '../../../node/adapters/embedders/index.ts';
import { wakeThresholdDefault } from '../../../node/runtime/messaging/index.ts';
import { atLeast, type BenchReport } from '../report.ts';
import {
  type AgentSearchData,
  type LabelledQuery,
  readAgentSearchData,
  readExamples,
  searchableText,
} from './agent-search-data.ts';
import { goalsFor, judgeVectors, runDiscoveryBench } from './discovery.ts';
import { chosenModel, embedByModel } from './model-vectors.ts';

const sets = fileURLToPath(new URL('../../../test/data/agent-search/', import.meta.url));

/** Without a folder, runs the queries of the held-out domains against the agents of all data sets. */
export async function runLayersBench(
  folder?: string,
  progress?: (line: string) => void,
  examplesFile?: string | true,
): Promise<BenchReport> {
  const data = folder === undefined ? readUnseen() : readAgentSearchData(folder);
  const foreign = folder === undefined ? readAgentSearchData(`${sets}tuning`, 'languages.jsonl').queries : [];
  const examples =
    examplesFile === undefined
      ? new Map<string, readonly string[]>()
      : readExamples(examplesFile === true ? join(folder ?? sets, 'examples.jsonl') : examplesFile);
  const records = data.agents.map((agent) => ({
    text: searchableText(agent),
    input: { examples: examples.get(agent.id) },
  }));
  const texts = [
    ...records.flatMap(examplesOf),
    ...data.agents.map(searchableText),
    ...[...data.queries, ...foreign].map(({ query }) => query),
  ];
  const sentences = await embedByModel(texts, progress);
  const space = sentences === undefined ? wordsSpace : chosenModel().space;
  const words = openWordVectors();
  const withoutModel = (text: string) => embedLayers(words, text, undefined);
  const layer = (subject: Parameters<typeof embedLayers>[1], sentence: Int8Array | undefined) =>
    space === multilingualSpace ? sentence! : embedLayers(words, subject, sentence);
  const best = (text: string) => layer(text, sentences?.get(text));
  const agents = records.map((record) => {
    const [own, ...more] = [record.text, ...examplesOf(record)].flatMap((text) => sentences?.get(text) ?? []);
    return layer(record, own && quantizeDense(mixExamples(own, more)));
  });
  const findsAgent = ({ query }: LabelledQuery) =>
    agents.some((agent, at) => compareQuantized(best(query), agent) >= fitThresholdOf(records[at]!, space));
  const byFit = Object.groupBy(data.queries, ({ relevant }) =>
    Object.values(relevant).some((grade) => grade > 0) ? 'fit' : 'unfit',
  );
  const lexicon = await runDiscoveryBench({ data });
  const figures: Record<string, number> = {
    ...lexicon.figures,
    ...judgeVectors(data, best, agents),
    // The shares of requests that find any agent above the threshold.
    ...Object.fromEntries(
      Object.entries(byFit).map(([kind, all]) => [
        `found.${kind}`,
        all.filter(findsAgent).length / all.length,
      ]),
    ),
    hasModel: sentences === undefined ? 0 : 1,
  };
  const others = {
    'without-model': withoutModel,
    'lexicon-alone': (text: string) => withoutModel(text).subarray(0, builtinDimensions),
    'table-alone': (text: string) => withoutModel(text).subarray(builtinDimensions),
    ...(sentences && { 'model-alone': (text: string) => sentences.get(text)! }),
  };
  for (const [name, embed] of Object.entries(others)) {
    const judged = judgeVectors(data, embed);
    for (const figure of ['ndcg5', 'recall5.paraphrase']) {
      if (figure in judged) figures[`${name}.${figure}`] = judged[figure]!;
    }
  }
  for (const [name, value] of Object.entries(judgeVectors({ ...data, queries: foreign }, best))) {
    if (name.startsWith('recall5.')) figures[name] = value;
  }
  for (const name of ['without-model', 'lexicon-alone'] as const) {
    [figures[`${name}.woken.right`], figures[`${name}.woken.wrong`]] = countWoken(data, others[name]);
  }
  // The difficulty of a user's data set is unknown, so the lower goals of the lexicon apply.
  const goals =
    folder !== undefined
      ? goalsFor(figures)
      : [
          atLeast('without-model.ndcg5', figures['without-model.ndcg5']!, 0.52),
          ...(sentences === undefined
            ? []
            : [
                atLeast('ndcg5', figures.ndcg5!, 0.66),
                atLeast('recall5.paraphrase', figures['recall5.paraphrase']!, 0.68),
              ]),
        ];
  return { ...lexicon, figures, goals };
}

function readUnseen(): AgentSearchData {
  const { agents, queries } = readAgentSearchData(`${sets}unseen`);
  return {
    queries,
    agents: [...[sets, `${sets}tuning`].flatMap((set) => readAgentSearchData(set).agents), ...agents],
  };
}

/** The shares of highly relevant (grade 3) and of irrelevant agents that a broadcast of the query would activate. */
function countWoken(
  { agents, queries }: AgentSearchData,
  embed: (text: string) => Int8Array,
): [number, number] {
  const vectors = agents.map((agent) => embed(searchableText(agent)));
  const shareOf = (grade: number): number => {
    const near = queries.flatMap(({ query, relevant }) =>
      vectors
        .filter((_, at) => (relevant[agents[at]!.id] ?? 0) === grade)
        .map((vector) => compareQuantized(embed(query), vector)),
    );
    return near.filter((similarity) => similarity >= wakeThresholdDefault).length / Math.max(1, near.length);
  };
  return [shareOf(3), shareOf(0)];
}
