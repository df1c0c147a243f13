/** Recorded steps, waits and live streams of calls with a key, on simulated nodes. */
import type { TestMesh } from 'ampmesh/testing';
import { expect, test, vi } from 'vitest';
import { createAgentKey, defineAgent, defineSkill, type Self, startAgents } from '../../../client.ts';
import { testMesh } from './disk.ts';

const state = { name: 'cart', initial: { notes: [] as string[] } };
const add = defineSkill({ name: 'add', description: 'Adds to a cart', state });
const peek = defineSkill({ name: 'peek', description: 'Shows a cart', state, readOnly: true, live: true });
const talk = defineSkill({
  name: 'talk',
  description: 'Talks about a cart',
  state,
  stream: true,
  live: true,
});
const send = defineSkill({ name: 'send', description: 'Sends a voucher' });
const key = 'ada';
const alone = { nodes: 1, timeLimitMs: 3_600_000 };

const defineShop = (name: string, ...handler: Parameters<typeof add.handle>) =>
  defineAgent({
    name,
    skills: [add.handle(...handler), peek.handle((_text, _self, work) => work.state.notes.join())],
  });
const appender = defineShop('shop', (text, _self, work) => String(work.state.notes.push(text)));
const readStats = ({ user }: TestMesh) => user.agent.queue('@state.cart').stats();

/** The agent reports nothing more, as after `kill -9`. */
function crash(self: Self): Promise<never> {
  self.agent.close();
  return new Promise(() => undefined);
}

test('a takeover repeats no LLM call, call or step, and the call in flight keeps its id', () => {
  const llm = vi.fn(() => `reply ${Math.random()}`);

  return testMesh({ ...alone, llm }, async ({ user, start, until }) => {
    const sent: string[] = [];
    const seen: unknown[] = [];
    const decline = vi.fn(() => Promise.reject(new RangeError('declined')));
    const mail = send.handle(async (text, self, work) => {
      sent.push(`${text} ${work.id}`);
      await self.sleep(500);
      return text;
    });
    const handler: Parameters<typeof defineShop>[1] = async (_text, self) => {
      const replies = await Promise.all([self.llm('a'), self.llm('a')]);
      const date = await self.step('now', () => new Date());
      seen.push([
        replies,
        date,
        await self.step('charge', decline).catch(String),
        await self.call(send, 'first'),
      ]);
      return self.call(send, 'second');
    };

    const [first] = await start(
      defineShop('first', handler),
      defineAgent({ name: 'mailer', skills: [mail] }),
    );
    const result = user.call(add, '', { key });
    await until(() => sent.length === 2);
    first.agent.close();
    await start(defineShop('second', handler));

    expect(await result).toBe('second');
    expect(seen).toEqual([
      seen[1],
      [llm.mock.results.map(({ value }) => value), expect.any(Date), 'RangeError: declined', 'first'],
    ]);
    expect(decline).toHaveBeenCalledOnce();
    expect(sent).toEqual([expect.stringMatching(/^first/), sent[2], expect.stringMatching(/^second/)]);
  });
});

test('a long sleep holds no worker, survives an upgrade, and the new code gets only its own steps', () =>
  testMesh(alone, async (mesh) => {
    const cleanUp = vi.fn();
    const [old] = await mesh.start(
      defineShop('old', async (_text, self) => {
        await self.step('price', () => 'old price', { input: 1 });
        await self.step('outer', () => self.step('tax', () => 'inner tax'));
        await self.step('name', () => 'old name');
        await self.sleep(120_000).finally(cleanUp);
        return '';
      }),
    );
    const startedAt = Date.now();
    const result = mesh.user.call(add, '', { key });
    await mesh.sleep(70_000);
    expect(await readStats(mesh)).toMatchObject({ working: 0, delayed: 1 });
    expect(await mesh.user.call(peek, '', { key, timeoutMs: 1_000 })).toBe('');

    await old.stop();
    await mesh.start(
      defineShop(
        'new',
        async (_text, self) => {
          const steps = [
            self.step('name', () => 'new'),
            self.step('tax', () => 'new'),
            self.step('price', () => 'new', { input: 2 }),
          ];
          await self.sleep(120_000);
          return (await Promise.all(steps)).join();
        },
        { replay: 'warn' },
      ),
    );
    expect(await result).toBe('old name,new,new');
    expect((Date.now() - startedAt) / 10_000).toBeCloseTo(12.3, 0);
    expect(cleanUp).not.toHaveBeenCalled();
  }));

test('a wait that changes in each attempt fails instead of repeating for ever', () =>
  testMesh(alone, async ({ user, start }) => {
    await start(defineShop('shop', (_text, self, work) => self.sleep(60_000 + work.fencing).then(String)));
    await expect(user.call(add, '', { key })).rejects.toThrow(/differs each time/);
  }));

test('a tool’s approval outlasts the deadline and the worker’s node, and another node answers it', () =>
  testMesh(async (mesh) => {
    vi.spyOn(console, 'warn').mockReturnValue();
    const mail = vi.fn(() => 'sent');
    await mesh.startOn(2, defineAgent({ name: 'mailer', skills: [send.handle(mail)] }));
    await mesh.startOn(
      1,
      defineShop('shop', (text, self) => self.tool(send).execute({ text })),
    );

    const result = mesh.user.call(add, 'gift', { key });
    await mesh.sleep(65_000);
    expect(await readStats(mesh)).toMatchObject({ working: 1, waiting: 0 });
    await mesh.kill(1);
    expect(mail).not.toHaveBeenCalled();
    expect(await mesh.answer('approve')).toContain('mailer/send with gift');
    expect(await result).toBe('sent');

    const denied = mesh.user.call(add, 'gift', { key });
    await mesh.answer('deny');
    expect(await denied).toContain('a person denied it');
    expect(mail).toHaveBeenCalledOnce();
  }));

test('a call waits without a worker for a suspended call, which another replica then does not repeat', () =>
  testMesh(alone, async (mesh) => {
    const handler: Parameters<typeof defineShop>[1] = async (text, self, work) => {
      if (work.key === key) return self.call(add, text, { key: 'inner' });
      const late = await self.approval('Quickly?', { timeoutMs: 5_000 });
      const answer = await self.approval('Really?');
      return String(work.state.notes.push(`${late.isApproved} ${answer.isApproved}`));
    };
    const [first] = await mesh.start(defineShop('first', handler));
    const result = mesh.user.call(add, '', { key });
    await mesh.sleep(70_000);
    expect(await readStats(mesh)).toMatchObject({ working: 0, waiting: 2 });

    await first.stop();
    await mesh.start(defineShop('second', handler));
    expect(await mesh.answer('approve')).toBe('Really?');
    expect(await result).toBe('1');
    expect(await mesh.user.call(peek, '', { key: 'inner' })).toBe('false true');
  }));

test('a delayed call does not hold its key, and an idempotency key outlasts the other results', () =>
  testMesh(alone, async ({ user, start, sleep }) => {
    const [shop] = await start(appender);
    const once = { key, idempotencyKey: 'order-1' };
    await user.submit(add, 'later', { key, delayMs: 100_000 });
    expect(await Promise.all([user.call(add, 'now', once), user.call(add, 'now', once)])).toEqual(['1', '1']);

    await sleep(660_000);
    expect(await user.call(add, 'now', once)).toBe('1');
    await expect(user.call(add, 'other', once)).rejects.toMatchObject({ code: 'AMP-2004' });
    await expect(shop.call(add, 'now', once)).rejects.toMatchObject({ code: 'AMP-2002' });
    await expect(user.call(send, '', { delayMs: 1 })).rejects.toMatchObject({ code: 'AMP-1502' });
    await expect(user.step('loose', () => 1)).rejects.toMatchObject({ code: 'AMP-1502' });
    expect(await user.call(peek, '', { key })).toBe('now,later');
  }));

test.each([
  ['same', true, ['long', 'same', 'end']],
  ['other', true, ['long', 'other 1', 'RESTART', 'long', 'other 2', 'end']],
  ['other', false, ['long', 'other 1', 'stream-restarted']],
])('a live stream with the %s items after a takeover, onRestart %s', (text, hasListener, expected) =>
  testMesh(alone, async ({ user, start }) => {
    const long = '😀\n'.repeat(3_000);
    const talker = talk.handle(async function* (_text, self, work) {
      yield* self.streamStep('long', async function* () {
        yield work.fencing === 1 ? long : 'repeated';
      });
      yield text === 'same' ? text : `${text} ${work.fencing}`;
      await self.sleep(500);
      if (work.fencing === 1) await crash(self);
      yield 'end';
    });
    await start(
      defineAgent({ name: 'one', skills: [talker] }),
      defineAgent({ name: 'two', skills: [talker] }),
    );

    const seen: unknown[] = [];
    const init = { key, ...(hasListener && { onRestart: () => seen.push('RESTART') }) };
    await Array.fromAsync(user.stream(talk, '', init), (item) =>
      seen.push(item === long ? 'long' : item),
    ).catch((error) => seen.push(error.facts.kind));
    expect(seen).toEqual(expected);
  }),
);

test('a request that crashes its worker is set aside, and its six neighbours finish', () =>
  testMesh(alone, async ({ user, start, sleep }) => {
    const runs: string[] = [];
    const replacements: Promise<unknown>[] = [];
    const handler: Parameters<typeof defineShop>[1] = async (text, self) => {
      runs.push(text);
      await new Promise((resolve) => setTimeout(resolve, text === 'slow' ? 20_000 : 10));
      if (text === 'slow') return text;

      replacements.push(start(defineShop(`shop-${runs.length}`, handler)));
      return crash(self);
    };
    await start(defineShop('shop', handler));
    await user.call(peek, '', { key });

    const innocent = [...'abcdef'].map((own) => user.call(add, 'slow', { key: own }));
    await sleep(1_000);
    await expect(user.call(add, 'crash', { key })).rejects.toMatchObject({ code: 'AMP-1430' });
    await Promise.all([...innocent, ...replacements]);
    expect(replacements).toHaveLength(4);
    // Three runs each, and one more for the neighbour whose probation precedes that of the cause.
    expect(runs.filter((text) => text === 'slow')).toHaveLength(19);
  }));

test('a call that a broken version on trial fails goes to another replica, if there is one', () =>
  testMesh(alone, async ({ user, addresses: nodes }) => {
    const init = {
      stateKey: await createAgentKey(),
      connect: async () => ({ nodes, key: await createAgentKey() }),
    };
    const broken = vi.fn(() => Promise.reject(new Error('broken')));
    const defineVersion = (name: string, act: () => Promise<string>) =>
      defineShop(name, (_text, self) => self.step('act', act));

    const [canary] = await startAgents([defineVersion('canary', broken)], { ...init, isOnTrial: () => true });
    await expect(user.call(add, '', { key })).rejects.toThrow(/broken/);
    expect(broken).toHaveBeenCalledOnce();

    const [stable] = await startAgents([defineVersion('stable', async () => 'ok')], init);
    for (const own of 'abcdef') expect(await user.call(add, '', { key: own })).toBe('ok');
    expect(broken.mock.calls.length).toBeGreaterThan(1);
    expect(canary!.agent.work.report()).toMatchObject([{ failed: broken.mock.calls.length }]);
    await Promise.all([canary!.stop(), stable!.stop()]);
  }));

test('a state is migrated, and older code then leaves it to newer code or refuses it', () =>
  testMesh(alone, async ({ user, start }) => {
    const migrate = ({ notes }: Record<string, unknown>) => ({
      notes: { count: (notes as string[]).length },
    });
    const next = defineSkill({
      name: 'add',
      description: 'Adds',
      state: { name: 'cart', initial: { notes: { count: 0 } }, version: 2, migrate },
    });
    const [old] = await start(appender);
    await user.call(add, 'a', { key });
    await old.stop();

    const [newer] = await start(
      defineAgent({
        name: 'new',
        skills: [next.handle((_text, _self, work) => String(++work.state.notes.count))],
      }),
    );
    expect(await user.call(add, '', { key })).toBe('2');
    await start(appender);
    for (const count of '345') expect(await user.call(add, '', { key })).toBe(count);

    await newer.stop();
    await expect(user.call(add, '', { key })).rejects.toMatchObject({
      facts: { outcome: 'not-started', kind: 'invalid' },
    });
  }));

test('an LLM call that breaks off with its node is repeated, and not recorded as a failure', () => {
  vi.spyOn(console, 'warn').mockReturnValue();
  const broken = Promise.withResolvers<string>();
  const llm = vi.fn(async () => 'reply').mockReturnValueOnce(broken.promise);

  return testMesh({ llm }, async ({ user, startOn, until, kill }) => {
    await startOn(
      1,
      defineShop('shop', (text, self) => self.llm(text)),
    );
    const result = user.call(add, '', { key });
    await until(() => llm.mock.calls);

    broken.reject(new TypeError('fetch failed'));
    await kill(1);
    expect(await result).toBe('reply');
  });
});
