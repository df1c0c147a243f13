/** Thinkers of all kinds on real nodes, with a provider that speaks HTTP. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { beforeAll, expect, test } from 'vitest';
import { defineAgent, defineTopic, type Self } from '../../../client.ts';
import { bin } from '../../harness/command.ts';
import { untilAble } from '../../harness/integration-mesh.ts';
import { type HeldCall, type HeldServer, useScene } from '../../node/model-sharing/scene.ts';
import { draft } from './slow-llm.ts';
import { capital, startOn, startTrio, vote } from './trio.ts';

const scene = useScene();
const ampmesh = async (...words: string[]) =>
  (await promisify(execFile)(process.execPath, [bin, ...words])).stdout;
let server: HeldServer;
let chair: Self;

beforeAll(async () => {
  server = await scene.serve('mock');
  chair = await startTrio(scene, server.url, 'mock');
});

function reply({ body, finish }: HeldCall): void {
  const text = JSON.stringify(body.messages);
  body.max_tokens = undefined;
  if (text.includes('Your chance')) finish('0.9');
  else if (text.includes('Claim:')) finish('support');
  else finish(text.includes('Vote, by') ? '{"choice":["yes"],"opinion":"It is."}' : 'Yes.');
}

/** Each reply has 10 tokens of input and 5 of output. */
const billOf = (calls: number) => ({
  calls,
  tokens: 15 * calls,
  cost: expect.closeTo(0.02 * calls),
  unknown: [],
});

test("all voters retry after a 429, and the vote's usage is the bill", async () => {
  const refused: HeldCall[] = [];
  server.onCall = (call) =>
    refused.push(call) <= 3 ? call.response.writeHead(429, { 'retry-after': '2' }).end('{}') : reply(call);

  expect(await chair.decide({ ...vote, rule: 'unanimity' })).toMatchObject({
    outcome: 'yes',
    usage: billOf(3),
  });
  for (const name of ['ts', 'py']) {
    expect(JSON.parse(await ampmesh('agent', 'usage', name, '--json'))).toContainEqual(
      expect.objectContaining({ name: 'mock', tokens: 15, cost: 0.02 }),
    );
  }
});

test("a coalition's usage is the bill", async () => {
  server.calls.length = 0;
  server.onCall = reply;
  const team = await chair.formCoalition({
    goal: 'A quiz',
    parts: { capital, word: 'Translate "tea" into French' },
  });

  expect(team).toMatchObject({ workers: { word: 'yaml-0' }, usage: billOf(server.calls.length) });
});

test.each(vote.voters)("the provider's connection for %s closes when the vote ends", async (voter) => {
  server.calls.length = 0;
  server.onCall = () => undefined;
  const { usage } = await chair.decide({ ...vote, voters: [voter], timeoutMs: 5_000 });

  expect(usage).toMatchObject({ calls: 1, unknown: [voter] });
  await expect.poll(() => server.calls.map(({ response }) => response.closed)).toEqual([true]);
});

test("an agent's budget survives its restart", async () => {
  server.onCall = reply;
  const saver = defineAgent({ name: 'saver', budget: { cost: 0.3, per: 'ever' } });
  const first = await startOn(scene, 0, saver);
  let answerCount = 0;
  await expect(async () => {
    for (; answerCount <= 15; answerCount++) await first.llm('Tea?');
  }).rejects.toMatchObject({ code: 'AMP-2102' });
  expect(answerCount).toBeGreaterThan(0);
  await first.stop();

  const second = await startOn(scene, 0, saver);
  await expect(second.llm('Tea?')).rejects.toMatchObject({ code: 'AMP-2102' });
});

test('`status` warns of an agent that reacts without a budget', async () => {
  const news = defineTopic('news');
  const react = news.handle((_, self) => Promise.all(Array.from({ length: 100 }, () => self.think(() => 0))));
  await startOn(scene, 0, defineAgent({ name: 'chatter', topics: [react] }));
  await chair.publish(news, 'Rain');

  const { httpUrl, token } = scene.mesh.nodes[0]!;
  await expect
    .poll(() => ampmesh('status', '--node', httpUrl, `--token=${token}`))
    .toContain('chatter has made 100');
});

test("at a busy model, a skill's call passes the reactions to a claim", async () => {
  const serial = await scene.serve('serial');
  serial.onCall = () => undefined;
  scene.share(0, 'serial', { url: serial.url, concurrency: 1 });
  await scene.untilListed('serial', 1);
  server.onCall = reply;

  const ask = (prompt: string, self: Self) => self.llm(prompt, { model: 'serial' });
  const onClaim = (_: unknown, self: Self) =>
    Promise.all(['a', 'b', 'c', 'd'].map((name) => ask(name, self)));
  await startOn(scene, 0, defineAgent({ name: 'checker', skills: [draft.handle(ask)], onClaim }));
  const countWaiting = async () => (await scene.modelsAt(0)).find(({ name }) => name === 'serial')?.waiting;

  await chair.graph.claim('The ferry runs hourly');
  await expect.poll(countWaiting).toBe(3);
  const calling = chair.call(draft, 'urgent');
  await expect.poll(countWaiting).toBe(4);

  serial.onCall = reply;
  reply(serial.calls[0]!);
  await calling;
  await expect.poll(() => serial.calls.length).toBe(5);
  expect(serial.calls[1]!.body.messages.at(-1).content).toBe('urgent');
});

test('behind a gate, all kinds of voters still report their usage', async () => {
  server.onCall = reply;
  await scene.mesh.start({ gates: ['award'] });
  const gated = await startOn(scene, 4, defineAgent({ name: 'gated' }));
  for (const name of vote.voters) await untilAble(gated.agent, name);

  expect((await gated.decide({ ...vote, rule: 'unanimity' })).usage).toEqual(billOf(3));
});
