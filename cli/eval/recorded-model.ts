/** Wraps an LLM so that its calls are counted, recorded and replayed. */
import { existsSync } from 'node:fs';
import { idOf, type RecordedAnswer, readAnswers, recordAnswer } from '../../analysis/recording.ts';
import type { Model } from '../../apps/llm/agent/index.ts';
import { AmpError } from '../../protocol/errors.ts';

export interface Recording {
  /** `caller` distinguishes independent samples of the same prompt. */
  modelOf(caller: string): Model;
  /** Calls and tokens so far, and the time that the replayed calls took when they were recorded. */
  readonly used: { calls: number; tokens: number; replayedMs: number; unrecorded: number };
}

/**
 * A call that `file` holds is replayed. Any other goes to `model` and is appended; without a model it fails.
 * @throws AmpError AMP-1502 for a missing recording, AMP-1903 for an invalid one
 */
export function openRecording(
  file: string | undefined,
  model: Model | undefined,
  modelName: string,
): Recording {
  if (model === undefined && !existsSync(file ?? '')) {
    throw new AmpError('AMP-1502', `There is no recording ${file}.`);
  }
  const calls = new Map<string, RecordedAnswer>(file === undefined ? [] : readAnswers(file));
  const used = { calls: 0, tokens: 0, replayedMs: 0, unrecorded: 0 };
  /** A replay must take the same path as the recorded run, so the server's reply is recorded too. */
  async function canCallTools(): Promise<boolean> {
    const question = { model: modelName, prompt: '', more: { canCallTools: true } };
    const id = idOf(question);
    if (!calls.has(id) && (await model?.canCallTools?.()) === true) {
      calls.set(id, { text: 'true', tokenCount: 0 });
      if (file !== undefined) recordAnswer(file, question, calls.get(id)!);
    }
    // A server may refuse tools only at the first call.
    return calls.has(id) && (await model?.canCallTools?.()) !== false;
  }
  async function readSize(): Promise<number | undefined> {
    const question = { model: modelName, prompt: '', more: { readSize: true } };
    const id = idOf(question);
    const size = calls.has(id) ? undefined : await model?.readSize?.();
    if (size !== undefined) {
      calls.set(id, { text: String(size), tokenCount: 0 });
      if (file !== undefined) recordAnswer(file, question, calls.get(id)!);
    }
    return Number(calls.get(id)?.text) || undefined;
  }
  const callAs =
    (caller: string): Model =>
    async (request) => {
      const { system, prompt, schema, tools = [], turns } = request;
      const question = {
        model: modelName,
        system,
        prompt,
        more: { caller, schema, tools: tools.map(({ name }) => name), turns },
      };
      let answer = calls.get(idOf(question));
      used.calls += 1;
      used.replayedMs += answer?.tookMs ?? 0;
      if (answer === undefined) {
        if (model === undefined) {
          used.unrecorded += 1;
          throw new AmpError('AMP-1507', `${file} does not hold this call.`, { isFinal: true });
        }
        const startedAtMs = Date.now();
        answer = { ...(await model(request)), tookMs: Date.now() - startedAtMs };
        if (file !== undefined) {
          calls.set(idOf(question), answer);
          recordAnswer(file, question, answer);
        }
      }
      used.tokens += answer.tokenCount;
      return answer;
    };
  return { modelOf: (caller) => Object.assign(callAs(caller), { canCallTools, readSize }), used };
}
