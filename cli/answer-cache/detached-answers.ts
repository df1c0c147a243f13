/** The answer cache for detached jobs. It is checked when a job starts, and filled when the result is fetched. */

import {
  type AnswerAuthor,
  type GivenClaim,
  keepAnswer,
  type RecalledResult,
  readMeshState,
  recallAnswer,
} from '../../apps/jobs/cache/index.ts';
import { type Jobs, type StartJobInit, storeJobResult } from '../../apps/jobs/detached/index.ts';
import { type Agent, type AskInit, createAgentKey } from '../../client.ts';
import { note } from '../terminal/screen.ts';
import { describeRemembered, noteAsked, openOwnAnswers, type RecallChoice } from './cached-ask.ts';

/** The state when a job started, needed to cache its answer later. */
interface Begun {
  readonly asked: Pick<AskInit, 'query' | 'files' | 'review'>;
  readonly at: number;
  readonly restsOn: readonly GivenClaim[];
  readonly before: readonly AnswerAuthor[];
  readonly shares?: string;
}

const bucket = 'begun-1';

function onProblem(problem: unknown): undefined {
  note(`The answer cache failed: ${String(problem)}`);
}

function openOwnMemory() {
  return {
    ...openOwnAnswers(),
    onProblem,
    onNote: (line: string) => note(`The asker ${line}`),
  };
}

/**
 * Starts a job. A cache hit also creates a job, which ends immediately, so that its id works with every command on
 * every machine.
 */
export async function startWithCache(
  agent: Agent,
  jobs: Jobs,
  order: StartJobInit,
  recall: RecallChoice,
): ReturnType<Jobs['start']> {
  const own = openOwnMemory();
  const { query, files = [], review = false } = order;
  const asked = { query, files, review };
  const { earlier, restsOn, given } = await recallAnswer(agent, {
    ...asked,
    ...own,
    ...recall,
  });
  if (earlier !== undefined) note(...describeRemembered(earlier));
  const begun: Begun = { asked, restsOn, ...(await readMeshState(agent)) };
  const started = await jobs.start({ ...order, ...given, ...(earlier && orderAgain(earlier, files)) });
  try {
    own.answers.save(bucket, started.id, JSON.stringify(begun));
  } catch (problem) {
    onProblem(problem);
  }
  return started;
}

function orderAgain(earlier: RecalledResult, files: AskInit['files'] = []) {
  const again: RecalledResult = { ...earlier, remembered: { ...earlier.remembered!, job: earlier.id } };
  const made = earlier.contributions.flatMap(({ attachments }) => attachments);
  return { files: [...files, ...made], answer: storeJobResult(again) };
}

export async function fetchAndCache(agent: Agent, jobs: Jobs, id: string): Promise<RecalledResult> {
  const result = await jobs.result(id);
  const notRemembered = await keepFetched(agent, jobs, result).catch(onProblem);
  return notRemembered === undefined ? result : { ...result, notRemembered };
}

/** Caches a fetched answer on the first fetch only, so that one rated bad since is not cached again. */
async function keepFetched(agent: Agent, jobs: Jobs, result: RecalledResult): Promise<string | undefined> {
  const own = openOwnMemory();
  const text = own.answers.load(bucket, result.id);
  if (text === undefined) return undefined;
  const { asked, ...begun }: Begun = JSON.parse(text);
  own.answers.save(bucket, result.id, null);
  const savedKey = await jobs.askerKey(result.id);
  const key = savedKey ?? (await createAgentKey());
  await noteAsked(agent, key, { ...asked, onProblem }, result);
  if (result.remembered !== undefined) return undefined;
  return keepAnswer(agent, { ...asked, ...own }, { ...begun, result });
}
