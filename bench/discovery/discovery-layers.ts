/** `bench discovery`: a node's search with the sentence model and without, and each layer of its vectors alone. */
import { fileURLToPath } from 'node:url';
import { builtinDimensions, compareQuantized } from '../../discovery/embed/index.ts';
import { embedLayers } from '../../discovery/layered-vector.ts';
import { openWordVectors } from '../../node/adapters/embedders/index.ts';
import { wakeThresholdDefault } from '../../node/runtime/messaging/index.ts';
import { atLeast, type BenchReport } from '../report.ts';
import { type AgentSearchData, readAgentSearchData, searchableText } from './agent-search-data.ts';
import { goalsFor, judgeVectors, runDiscoveryBench } from './discovery.ts';
import { embedByModel } from './model-vectors.ts';

const sets = fileURLToPath(new URL('../../test/data/agent-search/', import.meta.url));

/** Without a folder: the queries of the unseen trades, among the agents of all sets. */
export async function runLayersBench(
  folder?: string,
  progress?: (line: string) => void,
): Promise<BenchReport> {
  const data = folder === undefined ? readUnseen() : readAgentSearchData(folder);
  const foreign = folder === undefined ? readAgentSearchData(`${sets}tuning`, 'languages.jsonl').queries : [];
  const texts = [
    ...data.agents.map(searchableText),
    ...[...data.queries, ...foreign].map(({ query }) => query),
  ];
  const sentences = await embedByModel(texts, progress);
  const words = openWordVectors();
  const withoutModel = (text: string) => embedLayers(words, text, undefined);
  const best = (text: string) => embedLayers(words, text, sentences?.get(text));
  const lexicon = await runDiscoveryBench({ data });
  const figures: Record<string, number> = {
    ...lexicon.figures,
    ...judgeVectors(data, best),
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
    for (const figure of ['ndcg5', 'recall5.paraphrase'])
      if (figure in judged) figures[`${name}.${figure}`] = judged[figure]!;
  }
  for (const [name, value] of Object.entries(judgeVectors({ ...data, queries: foreign }, best)))
    if (name.startsWith('recall5.')) figures[name] = value;
  for (const name of ['without-model', 'lexicon-alone'] as const)
    [figures[`${name}.woken.right`], figures[`${name}.woken.wrong`]] = countWoken(data, others[name]);
  // How hard somebody else's set is, is not known here: it has the lower goals of the lexicon.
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
    agents: [...[sets, `${sets}tuning`].flatMap((one) => readAgentSearchData(one).agents), ...agents],
  };
}

/** The shares of the agents of grade 3, and of those without a grade, that a query wakes as a broadcast. */
function countWoken(
  { agents, queries }: AgentSearchData,
  embed: (text: string) => Int8Array,
): [number, number] {
  const vectors = agents.map((agent) => embed(searchableText(agent)));
  const shareOf = (grade: number): number => {
    const near = queries.flatMap(({ query, relevant }) =>
      vectors
        .filter((_, at) => (relevant[agents[at]!.id] ?? 0) === grade)
        .map((one) => compareQuantized(embed(query), one)),
    );
    return near.filter((one) => one >= wakeThresholdDefault).length / Math.max(1, near.length);
  };
  return [shareOf(3), shareOf(0)];
}
