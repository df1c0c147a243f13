/** Remembered answers and learned choices, through a real node. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { askVia } from '../../../apps/jobs/ask/index.ts';
import { recallAnswer } from '../../../apps/jobs/cache/index.ts';
import { memberWay } from '../../../apps/launch/adapters/member-flags.ts';
import { serveWork } from '../../../client/patterns/index.ts';
import { offerForAsks } from '../../../client/work/index.ts';
import {
  type Agent,
  askOrRecall,
  composeAnswer,
  createMemoryStore,
  openMemory,
  type RecallInit,
  rateAnswer,
  runExpert,
} from '../../../client.ts';
import { runDetachedWork } from '../../../server/job-runner.ts';
import { nodesInProcess } from '../../harness/nodes.ts';
import { runCommand } from '../../node/permissions/scene.ts';

const mesh = nodesInProcess();
const stops: (() => void)[] = [];
let ann: Agent;
let bob: Agent;

/** Answers with its name and what it was given as known. */
async function startExpert(name: string, can: string, confidence = 0.9): Promise<Agent> {
  const expert = await mesh.attach(0, name, [{ text: can }]);
  stops.push(
    runExpert(expert, {
      isPure: true,
      judge: () => ({
        confidence,
        offer: can,
        provides: [{ id: 'answer', text: 'the answer' }],
        suffices: true,
      }),
      contribute: ({ mine, view }) =>
        mine.length > 0
          ? []
          : [
              {
                type: 'proposal',
                meets: ['answer'],
                content: `${name} knows ${JSON.stringify(view.context.known)}`,
              },
            ],
    }),
  );
  return expert;
}

beforeAll(async () => {
  vi.stubEnv('AMPMESH_HOME', join(mesh.folder, 'home'));
  await mesh.start();
  ann = await mesh.attach(0, 'ann');
  bob = await mesh.attach(0, 'bob');
  await startExpert('baker', 'Knows the price of bread, cake and rolls at the bakery');
  await startExpert('sailor', 'Knows sailing boats, races and knots');
  await startExpert('boaster', 'Tunes pianos', 0.95);
  await startExpert('master', 'Tunes pianos', 0.8);
});
afterAll(async () => {
  for (const stop of stops) stop();
  await mesh.stop();
});

const quick = {
  firstOfferMs: 30_000,
  offerWindowMs: 0,
  quietMs: 20,
  onProblem: (problem: unknown) => expect.soft(problem).toBeUndefined(),
};
const ask = (agent: Agent, query: string, more: Partial<RecallInit> = {}) =>
  askOrRecall(agent, { query, ...quick, ...more });

test.concurrent('a repeated question is answered from the cache until the claim that it rests on is retracted', async () => {
  const commons = openMemory(bob, 'commons');
  const fact = await commons.claim({ type: 'fact', text: 'The price of a loaf of bread is 3 euros' });
  const own = { answers: createMemoryStore() };
  const first = await ask(ann, 'What is the average price of bread?', own);
  expect(composeAnswer(first).text).toContain('3 euros');
  const second = await ask(ann, 'What is the average price of bread?', own);
  expect(second).toMatchObject({
    id: first.id,
    remembered: { question: first.view.goal, restsOn: [{ id: fact }] },
  });
  expect(composeAnswer(second).text).toBe(composeAnswer(first).text);
  const near = { ...own, query: 'What is the average price of rye bread?' };
  const { earlier, similar } = await recallAnswer(ann, near);
  expect(earlier).toBeUndefined();
  expect(similar).toMatchObject([
    { job: first.id, answer: composeAnswer(first).text, difference: 'its wording' },
  ]);
  await commons.retract(fact);
  expect((await recallAnswer(ann, near)).similar).toEqual([]);
  const third = await ask(ann, 'What is the average price of bread?', own);
  expect(third.remembered).toBeUndefined();
  expect(composeAnswer(third).text).not.toContain('3 euros');

  const graph = await openMemory(ann, first.space).query();
  expect(graph.map(({ body, status }) => `${body.type} ${body.tags?.[0] ?? status}`).sort()).toEqual([
    'goal closed',
    'hypothesis known',
    'requirement closed',
    'solution proposal',
    'solution result',
  ]);
  await expect(openMemory(bob, first.space).query()).rejects.toThrow('AMP-1401');
});

test.concurrent('another user gets a cached answer only after it is shared, and not after a bad rating', async () => {
  const query = 'Which knots hold a sailing boat?';
  const answers = createMemoryStore();
  const first = await ask(ann, query, { answers });
  expect(JSON.stringify(await openMemory(bob, 'commons').query())).not.toContain('knots');
  await expect(ask(ann, query, { answers, isShared: true, isPrivate: true })).rejects.toThrow('AMP-2402');
  const problems: unknown[] = [];
  const onProblem = (problem: unknown) => problems.push(problem);
  const runner = { isDetached: false, run: async () => first };
  await askVia(ann, { query, isShared: true, onProblem }, { runner, isPlain: true });
  expect(problems).toMatchObject([{ code: 'AMP-2402' }]);
  await ask(ann, query, { answers, isShared: true });
  const shared = await ask(bob, query);
  expect(shared.remembered).toMatchObject({ sharedBy: ann.did, madeBy: ['sailor'], verifiedBy: [] });
  expect(composeAnswer(shared)).toMatchObject({ text: composeAnswer(first).text, open: [] });
  await rateAnswer(bob, shared, 0, { query });
  expect((await ask(await mesh.attach(0, 'ann'), query, { answers })).remembered).toBeUndefined();
});

test.concurrent('other files, another context, another order of names and `isFresh` each make a new job', async () => {
  const query = 'Does Ann win more sailing races than Bob?';
  const file = (text: string) => ann.blobs.put('a.txt', 'text/plain', new TextEncoder().encode(text));
  const same = { answers: createMemoryStore(), files: [await file('one')] };
  await ask(ann, query, same);
  const others = [
    {},
    { files: [await file('two')] },
    { context: { shop: 2 } },
    { query: 'Does Bob win more sailing races than Ann?' },
    { isFresh: true },
  ];
  const results = await Promise.all(others.map((other) => ask(bob, query, { ...same, ...other })));
  expect(results.map((result) => result.remembered !== undefined)).toEqual([
    true,
    false,
    false,
    false,
    false,
  ]);
});

test.concurrent('an edited agent is asked again, and the result says why', async ({ expect }) => {
  const text = 'Knows lawyers, attorneys and courts';
  const clerk = await startExpert('clerk', text);
  const own = { answers: createMemoryStore() };
  const whyNot = async (query: string) => (await ask(ann, query, own)).notRemembered;
  await ask(ann, 'How do I choose an attorney?', own);
  clerk.announce({ text, version: { name: '2', trafficShare: 1 } });
  await expect.poll(() => ann.listAgents([clerk.did])).toMatchObject([{ versions: ['2'] }]);
  expect(await whyNot('How do I choose an attorney?')).toContain('clerk has been edited');
});

test.concurrent('a worker without space support gets the known claims with its task', async () => {
  const worker = await mesh.attach(0, 'keeper', [{ text: 'Keeps bees and harvests honey' }]);
  stops.push(
    offerForAsks(worker),
    serveWork(worker, { work: ({ known }) => JSON.stringify({ known }) }).stop,
  );
  await openMemory(bob, 'commons').claim({ type: 'fact', text: 'The bees gave 40 jars of honey' });
  expect(composeAnswer(await ask(ann, 'How much honey did the bees give?')).text).toContain('40 jars');
});

test('repeating a request right after a quick job gets offers again', async () => {
  for (let n = 0; n < 3; n++) {
    expect((await ask(bob, 'Which sailing boats race today?', { firstOfferMs: 10_000 })).end).toBe(
      'complete',
    );
  }
});

const run = (...words: string[]) => runCommand(mesh.nodes[0]!, ...words);

test.concurrent('the CLI shows a cached answer with its source, and picks another agent after a bad rating', async () => {
  const out = join(mesh.folder, 'out');
  expect((await run('ask', 'How do I tune a piano?', '--out', out)).text).toContain('boaster knows');
  const again = await run('ask', 'How do I tune a piano?', '--out', out);
  expect(again.text).toMatch(
    /Remembered from your job .* s ago: "How do I tune a piano\?"\s+No other agent reviewed the answer/,
  );
  expect(readFileSync(join(out, 'answer.md'), 'utf8')).toMatch(/boaster knows[\s\S]*Remembered from/);
  for (const flags of [['--same-as', 'How do I tune a piano?'], []]) {
    expect((await run('ask', 'Piano sounds off', '--out', out, ...flags)).text).toContain('Remembered from');
  }
  expect((await run('rate', 'bad')).text).toContain('removed from the cache');
  expect((await run('ask', 'How do I tune a piano?', '--out', out)).text).toContain('master knows');
});

test('a trial gives both agents the same job, and no verdict on few cases', async () => {
  const cases = join(mesh.folder, 'cases.yaml');
  writeFileSync(cases, '\uFEFF- ask: Tune my piano\r\n  expect: master\r\n', 'utf16le');
  const { text } = await run('trial', 'boaster', 'master', '--cases', cases);
  expect(text).toMatch(
    /boaster\W+1\W+0 %[\s\S]*master\W+1\W+100 %.*may be chance[\s\S]*Nothing was recorded/,
  );
});

test('a trial of two agents records ratings only with --learn', async () => {
  const { did } = await startExpert('weaver', 'Weaves carpets on a loom');
  await startExpert('dyer', 'Dyes wool for carpets');
  const query = 'How are carpets woven?';
  const cases = join(mesh.folder, 'carpets.csv');
  writeFileSync(cases, `question,answer\n${query},silk\n`);
  async function countProofAfter(...flags: string[]): Promise<number> {
    await run('trial', 'weaver', 'dyer', '--cases', cases, ...flags);
    const { items } = await ann.query('experience', query, { agents: [did] });
    return (items[0] as { quality: { proof: number } }).quality.proof;
  }

  expect(await countProofAfter()).toBe(0);
  expect(await countProofAfter('--learn')).toBeCloseTo(1);
});

test('rating a detached job affects its agent, and the rating key is not shown', async () => {
  const potter = await startExpert('potter', 'Fires clay pots in a kiln');
  onTestFinished(runDetachedWork(mesh.nodes[0]!));
  const query = 'How hot is a kiln for clay pots?';
  const id = /jobs result (\S+)/.exec((await run('ask', query, '--detach')).text)![1]!;
  for (const words of [
    ['result', id, '--out', join(mesh.folder, 'pots')],
    ['show', id],
  ]) {
    const { text } = await run('jobs', ...words, '--json');
    expect(text).toContain('potter knows');
    expect(text).not.toContain('askerKey');
  }
  const expected = async () => {
    const { items } = await ann.query('experience', query, { agents: [potter.did] });
    return (items[0] as { expectation: { mean: number } }).expectation.mean;
  };
  await expect.poll(expected).toBeGreaterThan(0.5);
  await run('rate', 'bad');
  await expect.poll(expected).toBeLessThan(0.5);
});

test('a script that is edited while it serves is asked again', async () => {
  const script = join(mesh.folder, 'smith.sh');
  writeFileSync(script, 'echo iron');
  const kind = (await memberWay.open({ can: ['Forges horseshoes'], pure: true }, ['/bin/sh', script]))!;
  const agent = await mesh.attach(0, 'smith', kind.capabilities);
  stops.push(
    kind.serve({
      agent,
      store: createMemoryStore(),
      folder: mesh.folder,
      note: vi.fn(),
      warn: vi.fn(),
      onDrain: vi.fn(),
    }),
  );
  const own = { answers: createMemoryStore() };
  const answer = async () => composeAnswer(await ask(ann, 'What are horseshoes forged of?', own)).text;
  expect(await answer()).toContain('iron');
  writeFileSync(script, 'echo steel');
  await expect.poll(answer, { interval: 300 }).toContain('steel');
});

test('a rewording is asked again and shown the earlier answer; an age needs its unit', async () => {
  const say = async (...words: string[]) =>
    (await run('ask', ...words, '--timeout', '120s', '--out', join(mesh.folder, 'apart'))).text;
  const first = 'How do I fix a sailing boat?';
  const second = 'How can I repair a sailing boat?';
  await say(first);
  const reworded = await say(second);
  expect(reworded).toMatch(/A similar question was answered[\s\S]*> sailor knows/);
  expect(reworded).not.toContain('Remembered from');
  expect(await say(first, '--max-age', '1w')).toContain('Remembered from');
  expect(await say(first, '--max-age', '7')).toContain('needs a unit');
});
