/** Patterns, gates, undo and rules, in virtual time. */
import { describe, expect, test } from 'vitest';
import { setMeshRules } from '../../../apps/workflows/index.ts';
import { planFlow } from '../../../cli/workflows/plan-flow.ts';
import {
  createAgentKey,
  openFlows,
  openMemory,
  runConcurrent,
  runGroupChat,
  runHandoff,
  runSequence,
  runSupervisor,
  serveModel,
  type WrittenStep,
} from '../../../client.ts';
import { type Asked, type FlowWorld, inFlowWorld, pass } from '../../harness/flow-mesh.ts';

const shows = (claim: string, play: (world: FlowWorld) => Promise<unknown>) =>
  test(claim, () => inFlowWorld(play));
const tasksOf = ({ asked }: { asked: readonly Asked[] }) => asked.map(({ task }) => task);
const baker = 'Bakes bread';
const painter = 'Paints walls';
const pilot = 'Books flights';

describe('patterns', () => {
  shows(
    'a sequence takes one branch and ends early; what an agent says is never a placeholder',
    async ({ hire, owner }) => {
      const worker = await hire(baker, ({ answer }) => (answer ? '**Rye.**' : '{"name":"{{secret}} $&"}'));
      const steps = {
        sort: { ask: 'sort', who: baker, options: ['wheat', 'rye'] },
        wheat: { ask: 'wheat', who: baker, if: 'sort is wheat' },
        rye: { ask: 'rye', who: baker, if: 'sort is rye' },
        stop: { end: 'made {{rye.name}}' },
        more: { ask: 'more', who: baker },
      };
      expect((await runSequence(owner, steps, { set: { secret: 'x' } })).output).toBe('made {{secret}} $&');
      expect(tasksOf(worker)).toEqual(['sort', 'rye']);
    },
  );

  shows('a vote goes by heads, confidence by weight, and too few answers fail', async ({ hire, owner }) => {
    for (const [word, sure] of [
      ['rye', 0.2],
      ['Rye.', '20%'],
      ['wheat', 0.9],
    ]) {
      await hire(baker, ({ answer }) => `${word}${answer && `\nCONFIDENCE: ${sure}`}`);
    }
    const merge = async (more: Partial<WrittenStep<'ask'>>) =>
      (await runConcurrent(owner, { ask: 'which?', who: { count: 3, who: baker }, ...more })).output;
    expect(await merge({ merge: 'vote' })).toMatch(/rye/i);
    expect(await merge({ merge: 'confidence' })).toBe('wheat');
    const four = { who: { count: 4, who: baker }, timeout: '2s' };
    await expect(merge(four)).rejects.toThrow('3 of 4 answered');
    expect(await merge({ ...four, quorum: 3 })).toContain(null);
  });

  shows('no author reviews its own work, and work that is never accepted fails', async ({ hire, run }) => {
    const author = await hire(baker, () => 'ACCEPT');
    await hire('Bakes bread and cakes', () => 'CHANGE: I cannot accept this');
    const { reason } = await run({
      steps: { a: { ask: 'bake', who: author.agent.did }, b: { review: 'a', by: baker, rounds: 2 } },
    });
    expect(reason).toContain('not accepted in the last round (2)');
    expect(author.asked.map(({ given }) => given.changes)).toEqual([undefined, ['I cannot accept this']]);
  });

  shows('a supervisor sends work back', async ({ hire, owner }) => {
    const answers = ['1. **a**: knead\nb: paint', 'a: knead more', 'DONE: whole'];
    const lead = await hire(pilot, () => answers.shift()!);
    await Promise.all([hire(baker), hire(painter)]);
    expect(
      (await runSupervisor(owner, { supervise: 'go', who: pilot, team: { a: baker, b: painter } })).output,
    ).toBe('whole');
    expect(lead.asked[2]!.given.results).toEqual({ a: 'did knead more', b: 'did paint' });
  });

  shows('a chat has five ways to choose and four to end', async ({ hire, owner }) => {
    for (const [at, can] of [baker, painter, pilot].entries()) {
      await hire(can, async ({ answer, given }) => {
        await pass(1_000);
        if (answer.startsWith('How much')) return `${at + 1}`;
        return answer.includes('AGREE') && (given.said as []).length > 1
          ? ['AGREE', '', 'I agree, bread it is.'][at]!
          : ['I agree, but book a flight', 'bake bread', 'paint the wall'][at]!;
      });
    }
    await hire('Chairs meetings', ({ answer, given }) => {
      if (answer.startsWith('Who')) return 'b';
      return (given.said as []).length > 0 ? 'DONE: enough' : 'c: and you?';
    });
    async function talk(more: Partial<WrittenStep<'chat'>>) {
      const { output, steps } = await runGroupChat(owner, {
        chat: 'paint a wall',
        among: { a: baker, b: painter, c: pilot },
        rounds: 1,
        ...more,
      });
      return `${String(output).match(/^\w/gm)!.join('')}, ${steps[0]!.reason}`;
    }
    expect(await talk({})).toBe('abc, its rounds are over');
    expect(await talk({ speaker: 'relevance' })).toMatch(/^bac,/);
    expect(await talk({ speaker: 'hand' })).toMatch(/^cbc,/);
    expect(await talk({ speaker: 'model', by: 'Chairs meetings' })).toMatch(/^bbb,/);
    expect(await talk({ speaker: 'moderator', by: 'Chairs meetings' })).toMatch(/^mcm,/);
    expect(await talk({ until: 'agreement', rounds: 9 })).toBe('abca, all agree');
    await expect(talk({ until: 'agreement' })).rejects.toThrow('without agreement');
    expect(await talk({ time: '2s' })).toBe('ab, its time is up');
    expect(await talk({ word: 'flight' })).toBe('a, a said flight');
  });

  shows('a handoff shows each only its part, and ends a circle', async ({ hire, owner }) => {
    const a = await hire(baker, () => 'HANDOFF b: yours');
    const b = await hire(painter, () => 'Handoff to a');
    const handing = runHandoff(
      owner,
      { handoff: 'help', among: { a: { who: baker, sees: [] }, b: painter } },
      { set: { card: '0042' } },
    );
    await expect(handing).rejects.toThrow('cycle: a → b → a → b');
    expect(JSON.stringify(a.asked)).not.toContain('0042');
    expect(b.asked[0]!.given).toMatchObject({ card: '0042', handed: { by: 'a', note: 'yours' } });
  });
});

describe('the backbone', () => {
  shows('a retry repeats a side effect of unknown outcome only on request', async ({ hire, run, flows }) => {
    let callCount = 0;
    await hire(baker, async () => (++callCount === 1 ? pass(10_000).then(() => 'late') : 'paid'));
    const { id, end } = await run({ steps: { pay: { ask: 'Pay', who: baker, does: 'pay', timeout: '2s' } } });
    await expect(flows.retry(id)).rejects.toThrow('would run pay again');
    expect([end, callCount]).toEqual(['failed', 1]);
    expect((await flows.result(await flows.retry(id, {}, { repeatsEffects: true }))).output).toBe('paid');
  });

  shows('a retry does not reuse a step that was partly undone', async ({ hire, run, flows }) => {
    await hire(baker, ({ task }) => {
      if (task === 'refund ann') throw new Error('The account is closed');
      return task === 'list' ? '["ann", "ben"]' : 'done';
    });
    const steps = {
      list: { ask: 'list', who: baker },
      pay: { ask: 'pay {{item}}', each: 'list', who: baker, does: 'pay', undo: 'refund {{item}}' },
      stop: { fail: 'no', after: 'pay' },
    };
    const { id, steps: shown } = await run({ steps });
    expect(shown.find(({ name }) => name === 'pay')?.state).toBe('not undone');
    await expect(flows.retry(id)).rejects.toThrow('would run pay again');
  });

  shows(
    'an answer of the wrong form is corrected, and so is a value in a retry',
    async ({ hire, run, flows }) => {
      const worker = await hire(baker, ({ answer }) =>
        answer?.includes('"It is rye" was refused') ? 'rye' : 'It is rye',
      );
      const steps = {
        a: { ask: 'Bake bread', options: ['rye', 'oat'], with: ['oven'] },
        look: { ask: 'Look', who: baker, after: 'a' },
        b: { ask: 'to {{to}}', who: baker, after: 'look' },
        c: { fail: 'no', if: 'to is x', after: 'b' },
      };
      const { id } = await run({ set: { to: 'x', oven: 'hot' }, steps });
      expect((await flows.result(await flows.retry(id, { to: 'y' }))).end).toBe('complete');
      expect(tasksOf(worker)).toEqual(['Bake bread', 'Bake bread', 'Look', 'to x', 'Look', 'to y']);
    },
  );

  shows(
    "a model's small window holds the task and the beginning of each long input",
    async ({ join, run }) => {
      const models = [
        {
          name: 'm',
          window: 2_048,
          call: async ({ prompt }: { prompt: string }) => ({ text: prompt, tokenCount: 1 }),
        },
      ];
      serveModel(await join('baker', baker), { can: baker, models });
      const { output } = await run({
        set: { a: 'rye '.repeat(9_000), b: 'oat '.repeat(9_000) },
        steps: { s: { ask: 'Bake bread' } },
      });
      expect(output).toMatch(/Bake bread.*rye.*oat/s);
    },
  );

  const gated = {
    steps: {
      a: { ask: 'a', who: baker },
      b: { ask: 'b', who: baker, undo: 'undo {{b}}', after: 'a' },
      gate: { person: 'Go?', after: 'b' },
    },
  };

  shows(
    'a denial undoes; a retry keeps what stands; a gate outlives its node, and only a person opens it',
    async ({ hire, flows, nextQuestion, kill, boot, world, join }) => {
      const worker = await hire(baker);
      const first = await flows.start(gated);
      await flows.answer(first, (await nextQuestion(first)).id, 'deny', 'not today');
      expect((await flows.result(first)).reason).toContain('not today');
      const id = await flows.retry(first);
      const question = await nextQuestion(id);
      kill(0);
      await boot(0);
      await pass(15_000);
      const { approvals } = world.places[0]!.peer!;
      const [open, ...others] = approvals.list().filter(({ answer }) => answer === undefined);
      await (await join('keeper')).send({
        type: 'approve',
        to: open!.from,
        of: open!.id,
        verdict: 'approve',
      });
      await expect(openFlows(worker.agent).answer(id, question.id, 'approve')).rejects.toThrow('AMP-2002');
      await pass(5_000);
      expect([others, (await flows.show(id)).end]).toEqual([[], undefined]);
      approvals.answer(open!.id, { verdict: 'approve' });
      expect((await flows.result(id)).end).toBe('complete');
      expect(tasksOf(worker)).toEqual(['a', 'b', 'undo did b', 'b']);
      expect(approvals.list().map(({ answer }) => answer)).toMatchObject([
        { verdict: 'approve' },
        { isWithdrawn: true, reason: 'withdrawn: replaced by a newer request' },
        { verdict: 'deny', isReported: true, reason: 'not today' },
      ]);
    },
  );

  shows('a cancelled run is undone, and says what could not be', async ({ hire, flows, nextQuestion }) => {
    await hire(baker, ({ task }) => (task.startsWith('undo') ? Promise.reject(new Error('eaten')) : 'ok'));
    const id = await flows.start(gated);
    await nextQuestion(id);
    await flows.cancel(id);
    expect(await flows.result(id)).toMatchObject({
      end: 'cancelled',
      reason: expect.stringMatching(/b is NOT undone: .*eaten/),
    });
  });

  shows(
    'a side effect that timed out is undone and not repeated; other work goes to the next agent',
    async ({ hire, run }) => {
      const actions: string[] = [];
      for (const name of 'xy') {
        await hire(baker, async ({ task }) => {
          if (actions.push(`${name} ${task}`) === 1 || task === 'pay') await pass(60_000);
          return 'ok';
        });
      }
      const slow = { who: baker, timeout: '2s', tries: 3 };
      await run({
        steps: { a: { ask: 'read', ...slow }, b: { ask: 'pay', undo: 'refund', after: 'a', ...slow } },
      });
      expect(actions.join()).toMatch(/^(.) read,(?!\1). read,(.) pay,\2 refund$/);
    },
  );

  shows('long outputs and files are whole after a crash', async ({ hire, run, kill, boot }) => {
    const long = 'é'.repeat(150_000);
    const { agent } = await hire(baker, async (_, work) => {
      work.note({ attachments: [await agent.blobs.put('a.txt', 'text/plain', new Uint8Array(3))] });
      return long;
    });
    await hire(painter, async () => {
      kill(0);
      await boot(0);
      return 'ok';
    });
    await hire(pilot, ({ given }, { attachments }) => `${given.a === long} ${attachments[0]?.name}`);
    const steps = {
      a: { ask: 'a', who: baker },
      b: { ask: 'b', who: painter, after: 'a', with: [] },
      c: { ask: 'c', who: pilot, after: 'b' },
    };
    expect((await run({ steps })).output).toBe('true a.txt');
  });

  shows('a round begins at its time, and when queue or memory change', async ({ flows, owner }) => {
    const id = await flows.start({
      on: { queue: 'orders', memory: 'the oven is broken' },
      steps: { a: { end: '{{event}}' } },
    });
    const timed = await flows.start({ on: { cron: '* * * * *' }, steps: { a: { end: '{{event}}' } } });
    const claim = (text: string) => () => openMemory(owner, 'commons').claim({ type: 'fact', text });
    for (const happen of [
      () => owner.queue('orders').add(1),
      claim('Flights are cheap in May'),
      claim('Our oven is broken'),
    ]) {
      await pass(15_000).then<unknown>(happen);
    }
    await pass(17_000);
    expect((await flows.show(id)).standing!.news).toEqual([
      expect.stringContaining('1 waiting'),
      expect.stringContaining('Our oven'),
    ]);
    expect((await flows.show(timed)).standing!.news).toEqual([expect.stringMatching(/it is .*:00\.\d+Z/)]);
  });
});

describe('rules', () => {
  shows(
    'a side effect never goes to an agent that is only near, unless it is named; values always go along',
    async ({ hire, run }) => {
      const { agent, asked } = await hire('Writes release notes');
      const publish = (more: object) =>
        run({
          set: { v: '1' },
          steps: { a: { ask: 'Publish {{v}}', who: 'Publishes releases', timeout: '2s', ...more } },
        });
      expect([(await publish({ undo: 'Withdraw' })).end, asked]).toEqual(['failed', []]);
      expect(JSON.stringify((await publish({})).entries)).toContain('as the nearest');
      await publish({ undo: 'Withdraw', who: agent.name });
      expect(asked.map(({ given }) => given)).toEqual([{ v: '1' }, { v: '1' }]);
    },
  );

  shows(
    'who allows a side effect is shown its undo, and allows that too',
    async ({ hire, flows, nextQuestion }) => {
      await hire(painter);
      const id = await flows.start({
        rules: { person: 'paint' },
        steps: { a: { ask: 'Paint it', undo: 'Scrape it' }, b: { fail: 'ugly', after: 'a' } },
      });
      const asked = await nextQuestion(id);
      expect(asked.question).toContain('Scrape it');
      await flows.answer(id, asked.id, 'approve');
      expect((await flows.result(id)).steps[0]!.state).toBe('undone');
    },
  );

  shows(
    "the mesh's bind what a supervisor makes up, and only an operator sets or waives them",
    async ({ hire, join, owner, flows, run, nextQuestion }) => {
      const operator = await join('keeper');
      const key = await createAgentKey();
      await setMeshRules(operator, { never: 'burn the bread', person: 'paint' }, key);
      await expect(setMeshRules(owner, {}, key)).rejects.toThrow('AMP-1212');
      const a = await hire(baker);
      const b = await hire(painter);
      await hire(pilot, () => 'a: BURNING all breads');
      expect(
        (await run({ steps: { s: { supervise: 'go', who: pilot, team: { a: baker } } } })).reason,
      ).toContain('never: burn');
      const id = await flows.start({ steps: { s: { ask: 'make it blue', who: b.agent.did } } });
      const question = await nextQuestion(id);
      await flows.answer(id, question.id, 'approve');
      await pass(5_000);
      expect([a.asked, b.asked]).toEqual([[], []]);
      await openFlows(operator).answer(id, question.id, 'approve');
      expect((await flows.result(id)).output).toBe('did make it blue');
      await expect(owner.queue('@flows').rollback(id, 0)).rejects.toThrow('not rolled back');
    },
  );

  shows('tasks at once stay within one budget', async ({ hire, run }) => {
    let spent = 0;
    await hire(baker, (_, work) => {
      work.spend({ moneyMicros: 1e6 });
      return `${++spent}`;
    });
    const steps = { a: { ask: 'a', who: baker, each: [1, 2, 3] }, b: { ask: 'b', who: baker, each: 'a' } };
    expect(await run({ steps, rules: { budget: { cost: 6 } } })).toMatchObject({
      end: 'complete',
      spent: { cost: 6 },
    });
    expect((await run({ steps, rules: { budget: { cost: 5 } } })).reason).toContain('budget');
    expect(spent).toBeLessThanOrEqual(6 + 5);
  });

  shows(
    'a plan goes back to its planner until it meets the conditions, and nothing of it runs',
    async ({ hire, owner }) => {
      const worker = await hire(baker);
      const plan = (gate: string, who: string) =>
        `\`\`\`yaml\nmust: []\nsteps: { ok: { person: Go?${gate} }, make: { ask: Bake, who: ${who}, after: ok } }\n\`\`\``;
      const plans = [plan(', optional: true', baker), plan('', 'Repairs submarines'), plan('', baker)];
      const planner = await hire('Plans work', () => plans.shift()!);
      const { text } = await planFlow(owner, {
        goal: 'A loaf',
        must: ['person before bake'],
        by: 'Plans work',
        past: [],
      });
      expect(planner.asked.map(({ given }) => given.mistakes)).toEqual([
        undefined,
        expect.stringContaining('is not met'),
        expect.stringContaining('finds 0'),
      ]);
      expect([text, worker.asked]).toEqual([expect.stringContaining('- person before bake'), []]);
    },
  );
});
