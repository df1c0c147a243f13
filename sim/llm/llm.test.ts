/** Tests the LLM service's call limits, and the error that a run reports when a call fails. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { idOf, readAnswers, recordAnswer } from '../../analysis/recording.ts';
import { AmpError } from '../../protocol/errors.ts';
import { readProgram } from '../behaviour/index.ts';
import { runPeers } from '../peers/index.ts';
import type { EventLoop } from '../programs/event-loop.ts';
import { describeBadResponses, describeReplay } from '../scenario/llm-responses.ts';
import { looksMax, RunThread } from '../scenario/run-thread.ts';
import { describeLlms } from '../scenario/setup-sentences.ts';
import { TeamHost } from '../teams/team-host.ts';
import {
  type CallModel,
  deriveSampleSeed,
  SimModelService,
  type SimModelSettings,
  Thinker,
} from './index.ts';
import type { Asked, ThinkingLine } from './thread-channel.ts';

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
  let underWay = 0;
  let most = 0;
  let count = 0;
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
  await expect(ask('c')).rejects.toThrow(
    /small at .* was called 2 times, which is the limit that `callsMax` sets/,
  );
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
  expect(run('small')).toThrow(/asks\.answers\.jsonl has no recorded answer of the model small/);
  expect(run('large')).toThrow(/asked the LLM "large", .* names small.*asks\.ts:1/);
});

/** A run whose LLM answers with the seed that it was given. */
function openThinker(file: string, temperature: number, seed = 1) {
  const asked = new Map<string, Asked>();
  const line = {
    ask: (question: Asked) => void asked.set(question.id, question),
    await: (id: string) => ({ id, text: String(asked.get(id)!.question.seed), tokenCount: 1 }),
  } as ThinkingLine;
  const models = { small: { ...small, temperature } };
  const thinker = new Thinker({ models, path: join(folder, file), seed, line });
  const askAll = () => [0, 1, 2].map((agent) => thinker.ask(agent, 'small', 'Why?').finish().text);
  return { thinker, asked, askAll };
}

test('above temperature 0, each agent of each run gets its own repeatable sample', () => {
  const samples = (temperature: number, seed: number) => openThinker('none', temperature, seed).askAll();
  expect(new Set([...samples(1, 1), ...samples(1, 2)]).size).toBe(6);
  expect(samples(1, 1)).toEqual(samples(1, 1));
  expect(new Set([...samples(0, 1), ...samples(0, 2)]).size).toBe(1);
});

test('each call of an agent is a new sample, whose seed does not depend on its other calls', () => {
  const seeds = (prompts: string) => {
    const { thinker } = openThinker('none', 1);
    return [...prompts].map((prompt) => thinker.ask(0, 'small', prompt).finish().text);
  };
  expect(new Set(seeds('aaabc')).size).toBe(5);
  expect(seeds('baca').filter((_, at) => at % 2 === 1)).toEqual(seeds('aa'));
});

test('a recording of 0.5.0, with one seed for each agent, replays without a call, and the run notices it', () => {
  const question = { model: 'small', temperature: 1, seed: deriveSampleSeed(1, 0), prompt: 'Why?' };
  recordAnswer(join(folder, 'per-agent'), question, { text: 'old', tokenCount: 1 });
  const { thinker, asked } = openThinker('per-agent', 1);
  expect([1, 2].map(() => thinker.ask(0, 'small', 'Why?').finish().text)).toEqual(['old', 'old']);
  expect([asked.size, thinker.hasSharedSamples]).toEqual([0, true]);
});

test('a recording is followed as it grows, and read again when it is replaced', () => {
  const path = join(folder, 'growing');
  const line = (text: string) => `${JSON.stringify({ question: { model: 'm', prompt: text }, text })}\n`;
  const read = (content: string) => {
    writeFileSync(path, content);
    return [...readAnswers(path).values()].map(({ text }) => text);
  };
  expect(read(line('ä') + line('b').slice(0, 9))).toEqual(['ä']);
  expect(read(line('ä') + line('b'))).toEqual(['ä', 'b']);
  expect(read(line('c') + line('d') + line('e'))).toEqual(['c', 'd', 'e']);
  expect(read(line('f'))).toEqual(['f']);
  expect(() => read(`${line('f')}broken\n`)).toThrow(/growing:2/);
});

test('a released recording with one sample for all agents replays, and the run notices it', () => {
  const question = { model: 'small', temperature: 1, seed: 1, prompt: 'Why?' };
  recordAnswer(join(folder, 'released'), question, { text: 'old', tokenCount: 1 });
  const { thinker, askAll } = openThinker('released', 1);
  expect(askAll()).toEqual(['old', 'old', 'old']);
  expect(thinker.hasSharedSamples).toBe(true);
});

test.each([
  [', temperature: 1', 3, 'small at temperature 1'],
  ['', 3, 'small at the server’s default temperature'],
  [', temperature: 0', 1, 'small at temperature 0'],
])('three team members with "name: small%s" make %i calls', (setting, callCount, words) => {
  const { thinker, asked } = openThinker('none', 0);
  const files: Record<string, string> = {
    'voter.yaml': `can: Answers questions\nmodel: { url: "${small.url}", name: small${setting} }`,
    'cases.yaml': '- { ask: Why?, answers: So }',
  };
  const scenario = { agents: [{ file: 'voter.yaml', count: 3 }], cases: 'cases.yaml' };
  const host = new TeamHost({ scenario, seed: 1, thinker, readFile: (path) => Buffer.from(files[path]!) });
  const stoppedLoop = { Promise, after: () => () => undefined } as unknown as EventLoop;
  const bridge = host.createBridge(stoppedLoop, () => 0);
  bridge.begin();
  for (const member of [0, 1, 2]) {
    void bridge.callModel(member, 0, '{"prompt":"Why?"}', new AbortController().signal);
  }
  expect(asked.size).toBe(callCount);
  expect(describeLlms([{ result: { llms: thinker.llms } }])[0]).toContain(words);
});

test('a failed call is not blamed on the program that made it', () => {
  const program = join(folder, 'unanswered.ts');
  writeFileSync(program, "export default ({ model }) => model('small')({ prompt: 'Why?' });\n");
  const network = { latency: { kind: 'constant', ms: 10 } } as const;
  const phases = { bootMs: 100, runMs: 3_000, settleMs: 0 };
  expect(() => runPeers({ peers: 1, network, phases, program, languageModels: { small } }, 1)).toThrow(
    /^AMP-1507 (?!.*behaviour)/,
  );
});

test('the watchdog does not take an agent that waits for a slow model for a hang', async () => {
  const path = join(folder, 'waits.ts');
  const body = "count('characters', (await model('small')({ prompt: 'Why?' })).text.length);";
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
    result: { metrics: { characters: 4 } },
  });
});

test('replayed, cut-off and empty responses are counted once each, with the file that records them', () => {
  const answers = [
    { text: 'So' },
    { text: 'Because', isCutOff: true },
    { text: ' ' },
    { text: '', calls: [{}] },
  ];
  const path = join(folder, 'flawed');
  const questions = answers.map((_, at) => ({ model: 'small', prompt: `${at}?` }));
  for (const [at, answer] of answers.entries()) {
    recordAnswer(path, questions[at]!, { ...answer, tokenCount: 1 });
  }
  const { thinker } = openThinker('flawed', 0);
  for (const question of questions) thinker.askAs(small, question).finish();
  const runs = [1, 2].map(() => ({ result: { responses: thinker.responses! } }));
  expect(describeReplay(runs, new Set([idOf(questions[0]!)]))).toEqual([
    `Distinct LLM calls: 3 replayed from ${path}, 1 new.`,
  ]);
  expect(describeBadResponses(runs)).toEqual([
    expect.stringMatching(/^1 of 4 .* cut off.*maxTokens.*delete .*flawed/),
    expect.stringMatching(/^1 of 4 .* empty.*delete .*flawed/),
  ]);
});
