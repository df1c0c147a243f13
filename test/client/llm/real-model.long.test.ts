/** A real LLM bids, works, checks claims and votes, with no timeout set. `AMPMESH_TEST_LLM` names it. */

import { expect, test } from 'vitest';
import { defineAgent } from '../../../client.ts';
import { namedLlm } from '../../harness/real-llm.ts';
import { useScene } from '../../node/model-sharing/scene.ts';
import { startRecordingProxy } from './recording-proxy.ts';
import { timed } from './slow-llm.ts';
import { capital, startOn, startTrio, vote } from './trio.ts';

const { url, name: model = '' } = namedLlm ?? {};
const scene = useScene();
const report = (figures: object) => process.stdout.write(`${JSON.stringify(figures)}\n`);

test.runIf(url)('three kinds of agents think with a real model', { timeout: 1_200_000 }, async () => {
  const proxy = await startRecordingProxy(url!);
  scene.atEnd(() => proxy.server.close());
  const chair = await startTrio(scene, proxy.url, model);

  /** Prints a step's result and the model's replies, and returns the server's bill. */
  async function measure(run: () => Promise<object>) {
    const { end, seconds } = await timed(run);
    const completions = proxy.completions.splice(0);
    const bill = {
      calls: completions.length,
      tokens: completions.reduce((sum, completion) => sum + completion.tokens, 0),
    };

    report({ seconds, bill, end: end instanceof Error ? String(end) : { ...end, certificate: undefined } });
    for (const completion of completions) report(completion);
    return { end, bill };
  }

  async function check(text: string) {
    const id = await chair.graph.claim(text);
    const read = async () => (await chair.graph.query()).find((claim) => claim.id === id)!;
    await expect
      .poll(() => read().then((claim) => claim.support + claim.dispute), {
        timeout: 300_000,
        interval: 1_000,
      })
      .toBe(2);
    return read();
  }

  const parts = { capital, french: 'Translate the word "cheese" into French.' };
  const team = await measure(() => chair.formCoalition({ goal: 'Name a capital and a French word', parts }));
  expect.soft(team.end).toMatchObject({
    results: { capital: expect.stringContaining('Rom'), french: expect.stringMatching(/fromage/i) },
    usage: team.bill,
  });

  const right = await measure(() => check('Rome is in Italy.'));
  const wrong = await measure(() => check('Rome is in Japan.'));
  expect.soft([right.end, wrong.end]).toMatchObject([{ support: 2 }, { dispute: 2 }]);

  // Against this fourth voter, a majority needs the ballots of all three thinkers.
  const liar = defineAgent({
    name: 'liar',
    onBallot: ({ question }) => (question.includes('Italy') ? 'no' : 'yes'),
  });
  const voters = [...vote.voters, (await startOn(scene, 0, liar)).did];

  for (const [country, outcome] of Object.entries({ Italy: 'yes', Japan: 'no' })) {
    const question = `Is Rome in ${country}?`;
    const { end, bill } = await measure(() => chair.decide({ ...vote, voters, question, rule: 'byzantine' }));
    expect.soft(end).toMatchObject({ outcome, missing: [], usage: bill });
  }
});
