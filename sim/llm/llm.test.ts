/** Tests the LLM service's call limits, and the error that a run reports when a call fails. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { idOf } from '../../analysis/recording.ts';
import { AmpError } from '../../protocol/errors.ts';
import { readProgram } from '../behaviour/index.ts';
import { runPeers } from '../peers/index.ts';
import { looksMax, RunThread } from '../scenario/run-thread.ts';
import { type CallModel, SimModelService, type SimModelSettings } from './index.ts';

const folder = mkdtempSync(join(tmpdir(), 'ampmesh-thinking-'));
afterAll(() => rmSync(folder, { recursive: true }));

const small: SimModelSettings = { url: 'http://127.0.0.1:9/v1', name: 'small' };

function askThrough(service: SimModelService, file: string, settings: SimModelSettings) {
  return (prompt: string) => {
    const question = { model: 'small', temperature: 0, prompt };
    return service.ask({ id: idOf(question), path: join(folder, file), settings, question });
  };
}

test('concurrent calls are limited, equal calls are merged, and each answer is recorded', async () => {
  let [underWay, most, count] = [0, 0, 0];
  const call: CallModel = async (_, { prompt }) => {
    count++;
    most = Math.max(most, ++underWay);
    await new Promise((resolve) => setTimeout(resolve, 5));
    underWay--;
    return { text: `${prompt}!`, tokenCount: 1 };
  };
  const ask = askThrough(new SimModelService(call), 'side-by-side', { ...small, callsAtOnce: 3 });
  const prompts = Array.from({ length: 20 }, (_, i) => `${i % 10}`);
  const answers = await Promise.all(prompts.map(ask));
  expect(answers.map(({ text }) => text)).toEqual(prompts.map((prompt) => `${prompt}!`));
  expect([most, count]).toEqual([3, 10]);
  expect(readFileSync(join(folder, 'side-by-side'), 'utf8').split('\n').length).toBe(11);
});

test('no more calls than the scenario allows are made, and kept answers cost none', async () => {
  const call: CallModel = () => Promise.resolve({ text: 'so it is', tokenCount: 1 });
  const ask = askThrough(new SimModelService(call), 'budget', { ...small, callsMax: 2 });
  await ask('a');
  await ask('b');
  await expect(ask('c')).rejects.toThrow(/small at .* was called 2 times, as `callsMax` allows/);
  expect((await ask('a')).text).toBe('so it is');
});

test('a rate-limited model is retried, and one that rejects the request is not', async () => {
  const refusals = [{ retryAfterMs: 1 }, { retryAfterMs: 1 }, { isFinal: true }];
  let count = 0;
  const call: CallModel = () => Promise.reject(new AmpError('AMP-1507', 'No.', refusals[count++]));
  await expect(askThrough(new SimModelService(call), 'busy', small)('a')).rejects.toThrow('AMP-1507 No.');
  expect(count).toBe(3);
  const keyless: CallModel = () => {
    count++;
    return Promise.reject(new AmpError('AMP-1501', 'There is no key.'));
  };
  await expect(askThrough(new SimModelService(keyless), 'keyless', small)('a')).rejects.toThrow('no key');
  expect(count).toBe(4);
});

test('a failed call names the agent’s model, and an unknown model lists the available ones', () => {
  const behaviour = join(folder, 'asks.ts');
  const run = (model: string) => {
    const ask = `start: (context) => context.ask('${model}', 'Why?')`;
    writeFileSync(behaviour, `export default () => ({ ${ask}, on() {} });\n`);
    return () =>
      runPeers(
        {
          peers: 1,
          network: { latency: { kind: 'constant', ms: 10 } },
          phases: { bootMs: 100, runMs: 3_000, settleMs: 100 },
          behaviour,
          languageModels: { small },
        },
        1,
      );
  };
  expect(run('small')).toThrow(/asks\.answers\.jsonl has no answer of the model small/);
  expect(run('large')).toThrow(/asked the language model "large"; .* names small.*asks\.ts:1/);
});

test('the watchdog does not take an agent that waits for a slow model for a hang', async () => {
  const path = join(folder, 'waits.ts');
  const body = "count('letters', (await model('small')({ prompt: 'Why?' })).text.length);";
  writeFileSync(path, `export default async ({ model, count }) => { ${body} };\n`);
  const program = readProgram(path);
  if (!program.ok) throw new Error(program.problem);
  const settings = {
    peers: 1,
    network: { latency: { kind: 'constant', ms: 10 } },
    phases: { bootMs: 100, runMs: 3_000, settleMs: 0 },
    program: path,
    languageModels: { small },
  };
  // The model answers only after more checks than the watchdog allows a hung agent.
  let onCheck = (): void => undefined;
  const call: CallModel = () =>
    new Promise((resolve) => {
      let checkCount = 0;
      onCheck = () => {
        if (++checkCount === 1.5 * looksMax) resolve({ text: 'late', tokenCount: 1 });
      };
    });
  const thread = new RunThread(new SimModelService(call), 50);
  onTestFinished(() => thread.stop());
  const task = { index: 0, model: 'peers', point: {}, seed: 1, settings, key: '', program: program.value };
  expect(await thread.run(task, undefined, () => onCheck())).toMatchObject({
    result: { metrics: { letters: 4 } },
  });
});
