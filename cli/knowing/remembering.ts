/** `ampmesh ask` with the person's memory, and what `ampmesh rate` needs afterwards. */
import {
  type Agent,
  type AgentKey,
  type AskInit,
  askOrRecall,
  type JobResult,
  type RatedJob,
  type RecalledResult,
  type RecallInit,
} from '../../client/index.ts';
import { openSynonyms } from '../../node/adapters/embedders/open-synonyms.ts';
import { openAnswerFiles } from './answer-files.ts';

export type RecallChoice = Pick<RecallInit, 'isFresh' | 'isShared'>;

/** Only a job's asker may rate it, and each `ampmesh ask` has a key of its own: so the key is kept. */
export interface AskedJob {
  readonly mesh: string;
  readonly key: string;
  readonly job: RatedJob;
  readonly asked: Pick<AskInit, 'query' | 'files'>;
}

const bucket = 'asked-1';

export async function askRemembering(agent: Agent, key: AgentKey, init: RecallInit): Promise<JobResult> {
  const answers = openAnswerFiles();
  const result = await askOrRecall(agent, {
    ...init,
    answers,
    synonyms: openSynonyms(),
    sharerName: (process.env.USER ?? process.env.USERNAME)?.slice(0, 64),
    onNote: (note) => init.onProblem?.(note),
  });
  await noteAsked(agent, key, init, result);
  return result;
}

/** Makes it the job that `ampmesh rate` means. */
export async function noteAsked(
  agent: Agent,
  key: AgentKey,
  init: AskInit,
  result: RecalledResult,
): Promise<void> {
  const answers = openAnswerFiles();
  const { id, space, contributions } = result;
  const asked: AskedJob = {
    mesh: agent.mesh,
    key: await key.export(),
    job: { id, space, contributions: contributions.map(({ author }) => ({ author })) },
    asked: { query: result.remembered?.question ?? init.query, files: init.files ?? [] },
  };
  try {
    // A remembered answer is rated as the job that worked it out.
    const text = answers.load(bucket, result.remembered?.job ?? id) ?? JSON.stringify(asked);
    for (const name of [id, 'last']) answers.save(bucket, name, text);
  } catch (problem) {
    init.onProblem?.(`cannot keep the job for \`ampmesh rate\`: ${String(problem)}`);
  }
}

export function findAsked(job = 'last'): AskedJob | undefined {
  const text = openAnswerFiles().load(bucket, job);
  return text === undefined ? undefined : JSON.parse(text);
}

/** Source, age and who verified it; or why the memory was of no use. */
export function describeRemembered({ id, remembered, notRemembered }: RecalledResult): readonly string[] {
  if (remembered === undefined) return notRemembered === undefined ? [] : [`Memory: ${notRemembered}.`];
  const { question, at, verifiedBy, restsOn, sharedBy, sharerName, madeBy = [] } = remembered;
  const seconds = Math.max(0, Math.round((Date.now() - at) / 1_000));
  const age =
    seconds < 120
      ? `${seconds} s`
      : seconds < 7_200
        ? `${Math.round(seconds / 60)} min`
        : `${Math.round(seconds / 3_600)} h`;
  return [
    `Remembered from ${sharedBy === undefined ? 'your' : 'the'} job ${remembered.job ?? id} of ${age} ago: "${question.slice(0, 200)}"`,
    ...(sharedBy === undefined
      ? []
      : [
          `Shared by ${sharerName ?? 'somebody'}${madeBy.length > 0 ? ` and made by ${madeBy.join(', ')}` : ''}, by the word of ${sharedBy}.`,
        ]),
    ...restsOn.map((one) => `Its team was given as known: "${one.text}"`),
    `Verified by ${verifiedBy.join(', ') || 'nobody'}. --fresh works it out anew.`,
  ];
}
