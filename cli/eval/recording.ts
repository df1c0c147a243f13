/** Records LLM calls to a JSON Lines file and replays them, so that a run can be repeated without the model. */
import { hash } from 'node:crypto';
import { appendFileSync, existsSync, readFileSync } from 'node:fs';
import type { Model, ModelAnswer } from '../../client/llm/index.ts';
import { AmpError } from '../../protocol/errors.ts';

export interface Recording {
  /** `caller` distinguishes independent samples of the same prompt. */
  modelOf(caller: string): Model;
  /** Calls and tokens so far, and the time that the replayed calls took when they were recorded. */
  readonly used: { calls: number; tokens: number; replayedMs: number; unrecorded: number };
}

interface RecordedCall {
  readonly key: string;
  readonly answer: ModelAnswer;
  readonly tookMs: number;
}

/**
 * A call that `file` holds is replayed. Any other goes to `model` and is appended; without a model it fails.
 * @throws AmpError AMP-1502 for a file that is no recording
 */
export function openRecording(
  file: string | undefined,
  model: Model | undefined,
  modelName: string,
): Recording {
  const calls = new Map(readCalls(file, model === undefined).map((one) => [one.key, one]));
  const used = { calls: 0, tokens: 0, replayedMs: 0, unrecorded: 0 };
  const modelOf: Recording['modelOf'] = (caller) => async (request) => {
    const { system, prompt, schema, tools = [], turns = [] } = request;
    const key = hash(
      'sha256',
      JSON.stringify([modelName, caller, system, prompt, schema, tools.map(({ name }) => name), turns]),
    );
    let call = calls.get(key);
    used.calls += 1;
    used.replayedMs += call?.tookMs ?? 0;
    if (call === undefined) {
      if (model === undefined) {
        used.unrecorded += 1;
        throw new AmpError('AMP-1507', `${file} does not hold this call.`, { isFinal: true });
      }
      const startedAtMs = Date.now();
      call = { key, answer: await model(request), tookMs: Date.now() - startedAtMs };
      if (file !== undefined) {
        calls.set(key, call);
        appendFileSync(file, `${JSON.stringify({ ...call, caller, system, prompt })}\n`);
      }
    }
    used.tokens += call.answer.tokenCount;
    return call.answer;
  };
  return { modelOf, used };
}

function readCalls(file: string | undefined, isNeeded: boolean): readonly RecordedCall[] {
  if (file === undefined || (!isNeeded && !existsSync(file))) return [];
  try {
    const calls = readFileSync(file, 'utf8')
      .split('\n')
      .filter(Boolean)
      .map((line): RecordedCall => JSON.parse(line));
    if (calls.some((one) => typeof one.answer?.text !== 'string')) throw new Error('a line holds no call');
    return calls;
  } catch (cause) {
    throw new AmpError(
      'AMP-1502',
      `${file} is not a recording of LLM calls: ${String(cause)}`,
      { file },
      cause,
    );
  }
}
