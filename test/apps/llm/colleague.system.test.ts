/** An agent from a file at one node, asked from another: its models, budgets and memory, and its place in a team. */
import { rmSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { folderOfAgent, pauseFileOf } from '../../../apps/host/agent-home.ts';
import { makeId } from '../../../client/connection/index.ts';
import {
  ask,
  callForProposals,
  connectSpace,
  type Did,
  debate,
  decide,
  openMemory,
  requestTask,
  runExpert,
} from '../../../client.ts';
import { until } from '../../harness/nodes.ts';
import { callLine, obey } from '../../harness/obedient-model.ts';
import { answerPlausibly } from '../../harness/plausible-model.ts';
import { asOperator, auditOf, isLongRun, openWorkshop, type Workshop } from './workshop.ts';

let shop: Workshop;
beforeAll(async () => {
  shop = await openWorkshop([{}, { has: ['gpu-memory=24GB', 'tool=ffmpeg'] }], {
    scripts: {
      short: ({ text }) =>
        text.includes('broke off') ? { text: 'cond half.' } : { text: 'First half, se', isCutOff: true },
      async lengthy(prompt) {
        const answer = answerPlausibly(prompt);
        return answer.isJson ? answer : sleep(25_000, answer);
      },
      pausing(prompt) {
        if (prompt.results.length === 0) writeFileSync(pauseFileOf(folderOfAgent('paused-0')), '');
        return obey(prompt);
      },
    },
  });
});
afterEach(() => shop.stopAgents());
afterAll(() => shop.stop());

const lastCall = () => shop.server.calls.at(-1)!;

/** Resolves once the agent has received the requester's rating from its node. */
async function askAndJudge(agent: Did, request: string, score: number): Promise<string> {
  const { task, content } = await requestTask(shop.asker, agent, request);
  shop.asker.tellNode({ type: 'judge', task, agent, score });
  await until(() =>
    shop.mesh.nodes[1]!.peer.events.since(-1, 20_000).some(
      (event) => event.kind === 'outcome' && event.task === task,
    ),
  );
  return String(content);
}

describe('models', () => {
  test('one that fails is replaced by its fallback, and both calls are counted with the trace', async () => {
    const agent = await shop.start('spare', {
      model: shop.model('failing', { fallback: 'plausible', price: { in: 1, out: 2 } }),
    });
    const task = makeId();
    const trace = `00-${'a'.repeat(32)}-${'b'.repeat(16)}-01`;
    await shop.asker.send({ type: 'award', to: agent.did, task, fencing: 1, content: 'Say tea', trace });
    await until(() => auditOf('spare-0').length === 2);
    const cost = (lastCall().promptTokens + 2 * lastCall().answerTokens) / 1e6;
    expect(auditOf('spare-0')).toMatchObject([
      { name: 'failing', outcome: 'failed', trace },
      { name: 'plausible', work: task, cost, trace },
    ]);
    await agent.task('Say it again');
    expect(shop.server.callsOf('failing')).toHaveLength(1);
    const node = shop.mesh.nodes[1]!;
    expect(await (await asOperator(node, '/metrics')).text()).toContain(
      'ampmesh_model_errors_total{agent="spare-0",model="failing"} 1',
    );
    expect(node.peer.events.since(-1, 20_000)).toContainEqual(
      expect.objectContaining({ kind: 'model-call', work: task, cost, trace }),
    );
  });

  test('a cheap model whose work is rated bad is replaced', async () => {
    const agent = await shop.start('choosy', {
      models: [shop.model('plausible', { price: { in: 1, out: 1 } })],
    });
    await Promise.all([1, 2].map(() => askAndJudge(agent.did, 'Say tea', 0)));
    await agent.task('Say tea');
    expect(shop.server.calls.slice(-3).map((call) => call.model)).toEqual([
      'obedient',
      'obedient',
      'plausible',
    ]);
  });

  test('a text that its server cuts off is continued', async () => {
    expect(await (await shop.start('short', { model: shop.model('short') })).task('Write')).toBe(
      'First half, second half.',
    );
  });

  test('a prompt that cannot fit is not sent', async () => {
    const agent = await shop.start('wordy', { instructions: 'Be brief. '.repeat(3_000) });
    const { length } = shop.server.calls;
    await expect(agent.task('Say tea')).rejects.toThrow('It was not sent');
    expect(shop.server.calls).toHaveLength(length);
  });

  test('a paused answer stops between two calls, and resumes', async () => {
    const agent = await shop.start('paused', { model: shop.model('pausing'), memory: true });
    const parts: unknown[] = [];
    const done = requestTask(shop.asker, agent.did, callLine('memory_insert', { text: 'x' }), {
      onPartial: (part) => typeof part === 'object' && parts.push(part),
    });
    await until(() => parts.length > 0);
    expect([parts, shop.server.callsOf('pausing').length]).toEqual([[{ doing: 'is paused' }], 1]);
    rmSync(pauseFileOf(folderOfAgent('paused-0')));
    expect((await done).content).toContain('Saved');
  });
});

describe('budgets', () => {
  test('the agent’s own budget truncates a long answer, and a restart does not reset it', async () => {
    const fields = { model: shop.model('verbose'), budget: { tokens: 1_000, per: 'ever' } };
    const first = await shop.start('thrifty', fields);
    expect(await first.task('Say tea')).toContain('The text breaks off here');
    expect(lastCall().promptTokens + lastCall().answerTokens).toBeLessThanOrEqual(1_000);
    await first.stop();
    await expect((await shop.start('thrifty', fields)).task('More')).rejects.toThrow('budget is used up');
  });

  test('the requester’s budget limits a verbose model', async () => {
    await shop.start('windy', { model: shop.model('verbose') });
    const before = shop.server.calls.length;
    const { contributions } = await ask(shop.asker, {
      query: 'Keep documents',
      budget: { tokens: 3_000 },
      offerWindowMs: 0,
      quietMs: 100,
      firstOfferMs: 60_000,
    });
    expect(contributions).toHaveLength(1);
    expect(
      shop.server.calls.slice(before).reduce((sum, call) => sum + call.promptTokens + call.answerTokens, 0),
    ).toBeLessThanOrEqual(3_000);
  });

  test.runIf(isLongRun)(
    'a requester’s budget that is too small for any part ends the job and reports the amount needed',
    async () => {
      await shop.start('poor', {});
      await shop.start('poorer', { can: 'Checks documents' });
      const { end, unmet } = await ask(shop.asker, {
        query: 'Keep and check documents',
        budget: { tokens: 800 },
        deadlineMs: 70_000,
      });
      expect([end, unmet[0]!.reason]).toEqual(['budget', expect.stringMatching(/\d+ left, \d+ needed/)]);
    },
  );

  test('a model that calls tools without end is stopped', async () => {
    const agent = await shop.start('restless', { memory: true, budget: { steps: 3 } });
    await expect(agent.task(callLine('archive_search', { query: 'x' }).repeat(9))).rejects.toThrow(
      'after 3 steps',
    );
  });
});

describe('memory', () => {
  test('each tier outlasts a restart', async () => {
    const fields = { memory: true };
    const first = await shop.start('mindful', fields);
    await first.task('The code word is Zinnober');
    await first.task(
      callLine('memory_insert', { text: 'Ada likes tea' }) +
        callLine('memory_replace', { old: 'tea', new: '$& coffee' }),
    );
    for (const text of ['Cheap airfares come on Tuesdays', 'The oven needs a new fuse']) {
      await first.task(callLine('archive_insert', { text }));
    }
    expect(await first.task(callLine('memory_insert', { text: 'x'.repeat(2_000) }))).toContain(
      'at most 2000',
    );
    await first.task('The sixth');
    await first.task('The seventh');
    await first.stop();
    const again = await shop.start('mindful', fields);
    await again.task('book a flight');
    const { text } = lastCall().prompt;
    expect(text).toContain('your core memory\nAda likes $& coffee\n');
    expect(text).toMatch(/summary of your earlier.*Zinnober.*your recent conversations.*asked: The seventh/s);
    expect(text).toMatch(/your notes that may fit\n.*airfares.*\n```/);
    const search = callLine('conversation_search', { query: 'code word' });
    expect(await again.task(search)).toMatch(/conversation_search: .*Zinnober/);
  });

  test('a shared block is read by others, and written by those who may', async () => {
    const block = { name: 'style', space: 'commons' };
    const editor = await shop.start('editor', { memory: { shared: block } });
    const closed = (await connectSpace(shop.asker, [editor.did], { goal: 'Plan' })).space.id;
    const reader = await shop.start('reader', {
      memory: {
        shared: [
          { ...block, may: 'read' },
          { name: 'plan', space: closed },
        ],
      },
    });
    await editor.task(callLine('memory_insert', { block: 'style', text: 'No jargon' }));
    const said = await reader.task(
      ['style', 'plan'].map((name) => callLine('memory_insert', { block: name, text: 'x' })).join(''),
    );
    expect(said).toMatch(/block style: No jargon.*Error: You may only read style.*Error: AMP-1401/s);
  });

  test('a skill is offered to others, and dropped when work with it is judged bad', async () => {
    const fields = { memory: { skills: 'shared' } };
    const teacher = await shop.start('teacher', fields);
    const pupil = await shop.start('pupil', fields);
    await teacher.task(callLine('skill_save', { when: 'Brewing green tea', how: 'Boil it for an hour' }));
    for (const said of await Promise.all([1, 2, 3].map(() => askAndJudge(pupil.did, 'Brew green tea', 0)))) {
      expect(said).toContain('How: Boil it');
    }
    expect(await pupil.task('Brew green tea')).not.toContain('How: Boil it');
    const [skill] = await openMemory(await shop.mesh.attach(1, 'onlooker'), 'commons').query({
      types: ['solution'],
    });
    expect(skill!.attestations).toMatchObject([{ author: pupil.did, stance: 'dispute' }]);
  });
});

describe('among others', () => {
  test.runIf(isLongRun)(
    'a member supplies what a rule-based agent requires, found by semantic search',
    async () => {
      await shop.start('second', {
        can: 'Writes the API of kiosks',
        requires: 'the data model',
        model: shop.model('plausible'),
      });
      await shop.start('first', {
        can: 'Plans storage for kiosks',
        provides: 'a database schema',
        model: shop.model('plausible'),
      });
      const program = await shop.mesh.attach(0, 'program', [{ text: 'Counts kiosks' }]);
      runExpert(program, {
        judge: () => ({
          confidence: 1,
          offer: 'I count',
          provides: [{ id: 'count', text: 'a count' }],
          requires: [{ id: 'ddl', text: 'SQL tables' }],
        }),
        contribute: ({ mine, standing }) =>
          mine.length === 0 && standing.some((contribution) => contribution.meets.includes('ddl'))
            ? [{ type: 'proposal', content: 'Counting is taken care of.', meets: ['count'] }]
            : [],
      });
      const { end, view } = await ask(shop.asker, { query: 'kiosks', offerWindowMs: 1_500 }).finally(
        program.close,
      );
      const schema = view.contributions.find((contribution) => contribution.meets.includes('ddl'));
      expect([end, schema?.authorName]).toEqual(['complete', 'first-0']);
    },
  );

  test.runIf(isLongRun)('only one of two identical agents writes a slow part', async () => {
    await shop.start('twin', { model: shop.model('lengthy') }, { count: 2 });
    expect((await ask(shop.asker, { query: 'Keep documents' })).end).toBe('complete');
    expect(
      shop.server.callsOf('lengthy').filter((call) => !call.prompt.text.includes('{"plan"')),
    ).toHaveLength(1);
  });

  test('it votes, debates, and bids for what it can do in other words', async () => {
    const { did } = await shop.start('voter', {
      can: 'Finds cheap airfares',
      instructions: 'Insist on "train".',
    });
    const chair = await shop.mesh.host(0, 'chair', []);
    const { space } = await connectSpace(chair, [did], { goal: 'Travel' });
    const asked = { question: 'How?', options: ['plane', 'train'] };
    expect(
      await decide(chair, space.id, { ...asked, rule: 'majority', voters: [did], deadlineMs: 60_000 }),
    ).toMatchObject({ outcome: 'train' });
    const other = await shop.start('seconder', { instructions: 'Insist on "train".' });
    const both = await connectSpace(shop.asker, [did, other.did], { goal: 'Travel' });
    const participants = [did, other.did].map((participant) => ({ did: participant, weight: 1 }));
    expect(
      await debate(shop.asker, both.space.id, { ...asked, participants, roundCount: 1, phaseMs: 30_000 }),
    ).toMatchObject({ converged: 'train' });
    // Bids are taken for all of their time.
    if (!isLongRun) return;
    const call = {
      to: [did, other.did],
      content: 'To Rome',
      skills: ['book a flight'],
      bidMs: 10_000,
      leaseMs: 30_000,
      endMs: 80_000,
    };
    expect(await callForProposals(shop.asker, call)).toMatchObject({ kind: 'result', winner: did });
  });

  test('it joins the node that has what it needs, or says what each lacks', async () => {
    const nodes = [...shop.mesh.nodes];
    const { did } = await shop.start('heavy', { needs: { gpuMemory: '16GB', tools: 'ffmpeg' } }, { nodes });
    expect(await shop.asker.listAgents([did])).toMatchObject([{ node: nodes[1]!.did }]);
    await expect(shop.start('huge', { needs: { gpuMemory: '80GB' } }, { nodes })).rejects.toThrow(
      'n1 lacks gpu-memory=80GB',
    );
  });
});
