/**
 * `bench documents --agent FILE`: `ask` over one LLM agent for each owner, beside one call that is given the right
 * paragraph. Then an owner is stopped, and its questions must be reported as not found.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { findOwners, notFound } from '../../../apps/documents/client/index.ts';
import { listModels, readAgentFile, readModelKey } from '../../../apps/llm/agent-file/read-agent-file.ts';
import { openModel } from '../../../apps/llm/providers/open-model.ts';
import { ask, composeAnswer, type Model, reportTeam, serveModel } from '../../../client.ts';
import { atLeast, atMost, type BenchReport, describeMachine } from '../report.ts';
import { type Question, readQuestions } from './federated-search.ts';
import { startOwnerMesh } from './owner-mesh.ts';

const [askedCount, orphanedCount] = [50, 20];
/** An answer must come first: one that is buried in a long text does not count. */
const scoredChars = 300;

export async function runAnswersBench(
  data: string,
  agentFile: string,
  progress?: (line: string) => void,
): Promise<BenchReport> {
  const { can, instructions = '', ...file } = readAgentFile(agentFile);
  const [choice] = listModels({ can, ...file });
  const model = await openModel(choice!, readModelKey(choice!, agentFile));
  const questions = readQuestions(data);
  const counts = {
    right: 0,
    tokens: 0,
    citesRightFile: 0,
    'oneCall.right': 0,
    'oneCall.tokens': 0,
    notFound: 0,
  };
  const call: Model = async (request) => {
    const answer = await model(request);
    counts.tokens += answer.tokenCount;
    return answer;
  };
  const mesh = await startOwnerMesh(3);
  const stops = new Map<string, () => void>();
  try {
    for (const { name } of readdirSync(data, { withFileTypes: true }).filter((entry) =>
      entry.isDirectory(),
    )) {
      const { agent, source: documents } = await mesh.share(name, join(data, name));
      agent.announce({ text: can });
      const stop = serveModel(agent, { can, instructions, documents, models: [{ ...choice!, call }] });
      stops.set(name, () => [stop(), agent.close()]);
    }
    const asker = await mesh.attach('asker');
    const untilOnline = async () => {
      do await sleep(3_000);
      while ((await findOwners(asker, 'any')).length !== stops.size);
    };
    await untilOnline();
    for (const question of questions.slice(0, askedCount)) {
      const result = await ask(asker, { query: question.question, firstOfferMs: 30_000 });
      const { text } = composeAnswer(result);
      const cited = reportTeam(result.view)?.sources.map(({ by, place }) => `${by}/${place?.split(',')[0]}`);
      const prompt = `${readParagraph(data, question)}\n\n${question.question}\n\n${instructions}`;
      const plain = await model({ system: '', prompt, signal: AbortSignal.timeout(600_000) });
      counts.right += Number(isRight(question, text.split('\n\nSources:')[0]!));
      counts.citesRightFile += Number(cited?.[0] === question.sources[0]);
      counts['oneCall.right'] += Number(isRight(question, plain.text));
      counts['oneCall.tokens'] += plain.tokenCount;
      progress?.(JSON.stringify({ expected: question.answers[0], ask: text, oneCall: plain.text }));
    }
    const { tokens } = counts;
    const [owner, orphaned] = [...Map.groupBy(questions, ({ sources }) => sources[0]!.split('/')[0]!)].sort(
      (a, b) => b[1].length - a[1].length,
    )[0]!;
    stops.get(owner)!();
    stops.delete(owner);
    await untilOnline();
    for (const { question: query } of orphaned.slice(0, orphanedCount)) {
      const { text } = composeAnswer(await ask(asker, { query, firstOfferMs: 30_000 }));
      counts.notFound += Number(text.includes(notFound));
      progress?.(JSON.stringify({ query, ask: text }));
    }
    const goals = [
      atLeast('right / oneCall.right', counts.right / counts['oneCall.right'], 0.85),
      atMost('tokens / oneCall.tokens', tokens / counts['oneCall.tokens'], 4),
      atLeast('citesRightFile', counts.citesRightFile, 0.9 * askedCount),
      atLeast('notFound', counts.notFound, 0.8 * orphanedCount),
    ];
    return { bench: 'documents', machine: describeMachine(), figures: { ...counts, tokens }, goals };
  } finally {
    for (const stop of stops.values()) stop();
    await mesh.stop();
  }
}

function isRight({ answers }: Question, text: string): boolean {
  return answers.some((answer) => text.slice(0, scoredChars).toLowerCase().includes(answer.toLowerCase()));
}

/** Returns the paragraph that contains the answer and shares the most words with the question. */
function readParagraph(data: string, { question, answers, sources }: Question): string {
  const shared = (text: string) =>
    question.split(/\W+/).filter((word) => word.length > 3 && text.includes(word)).length;
  const paragraphs = readFileSync(join(data, sources[0]!), 'utf8').split('\n\n').slice(1);
  return (
    paragraphs
      .filter((text) => answers.some((one) => text.includes(one)))
      .sort((a, b) => shared(b) - shared(a))[0] ?? ''
  );
}
