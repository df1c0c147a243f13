/** User-written agents on four real nodes behave as they do in simulation. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { checkLiveAgents, runLiveAgents } from '../../../cli/sim/live-agents.ts';
import { SimModelService } from '../../../sim/llm/index.ts';
import { type PeersScenario, runPeers } from '../../../sim/peers/index.ts';

const folder = mkdtempSync(join(tmpdir(), 'ampmesh-live-agents-'));
afterAll(() => rmSync(folder, { recursive: true }));

const behaviour = join(folder, 'asks.ts');
writeFileSync(
  behaviour,
  `export const settings = { weight: 1 };
export default (index, count, { weight }) => ({
  start: (context) => context.after(1000, 'ask'),
  on({ type, from, id, text }, context) {
    if (type === 'alarm') {
      if (index === 2) context.measure('drawn', context.random());
      context.measure('neighbours', context.neighbours().length);
      for (const to of context.neighbours()) context.send({ type: 'question', to, content: 'Who?' });
      context.ask('small', 'How many are ' + index + '?');
    }
    if (type === 'question') context.send({ type: 'answer', to: from, parent: id, content: 'I' });
    if (type === 'answer') context.count('answers', weight);
    if (type === 'thought') context.measure('thought', Number(text));
    // The test's own ear; a simulation has none.
    if (type === 'answer' || type === 'thought') globalThis.onFigure?.();
  },
});
`,
);

const scenario: PeersScenario = {
  peers: 4,
  network: { latency: { kind: 'uniform', minMs: 10, maxMs: 60 } },
  phases: { bootMs: 500, runMs: 4_000, settleMs: 500 },
  behaviour,
  topology: { kind: 'ring', neighbours: 2 },
  population: [{ count: 1, settings: { weight: 3 } }],
  languageModels: { small: { url: 'http://127.0.0.1:9/v1', name: 'small', answerMs: 100 } },
};

/** However busy the machine is: the run ends when all has happened. */
function endAfter(count: number) {
  const end = new AbortController();
  let left = count;
  Object.assign(globalThis, { onFigure: () => --left === 0 && setTimeout(() => end.abort(), 100) });
  return { signal: end.signal, forget: () => Reflect.deleteProperty(globalThis, 'onFigure') };
}

test('agents’ counters, measurements and LLM calls on real nodes match the simulation', {
  timeout: 120_000,
}, async () => {
  const service = new SimModelService((_, { prompt }) =>
    Promise.resolve({ text: String(Number(/\d+/.exec(prompt)![0]) * 2), tokenCount: 1 }),
  );
  const { signal, forget } = endAfter(4 * 2 + 4);
  const phases = { bootMs: 0, runMs: 50_000, settleMs: 0 };
  const live = await runLiveAgents(
    { ...scenario, phases },
    { seed: 1, service, progress: () => undefined, signal },
  );
  forget();
  expect(live).toEqual({
    neighbours: 2,
    answers: 2 * (3 + 1 + 1 + 1),
    thought: 3,
    drawn: expect.any(Number),
  });
  // The answers of the model are kept: the simulation needs none.
  expect(runPeers(scenario, 1).result.metrics).toMatchObject(live);
});

test('what only a simulation can do is refused before any node starts', () => {
  const network = { ...scenario.network, lossShare: 0.2 };
  expect(() => checkLiveAgents({ ...scenario, network })).toThrow(/packet loss, because TCP resends/);
  expect(() => checkLiveAgents({ ...scenario, peers: 500 })).toThrow(/more than 40 peers/);
  expect(() => checkLiveAgents({ ...scenario, skewMs: 5 })).toThrow(/`skewMs`/);
});
