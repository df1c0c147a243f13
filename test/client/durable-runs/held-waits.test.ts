/** A handler that uses no durable feature keeps running while a person approves its tool call. */
import { type TestMesh, testMesh } from 'ampmesh/testing';
import { beforeEach, expect, test, vi } from 'vitest';
import { defineAgent, defineSkill, type Self } from '../../../client.ts';

const book = defineSkill({ name: 'book', description: 'Books a room' });
const rent = defineSkill({ name: 'rent', description: 'Rents a car', state: { name: 'cars' } });
const chat = defineSkill({ name: 'chat', description: 'A chat', state: { name: 'chats' } });
const hotel = defineAgent({ name: 'hotel', skills: [book.handle(String), rent.handle(String)] });
const alone = { nodes: 1 };

beforeEach(() => void vi.spyOn(console, 'warn').mockReturnValue());

/** Like an LLM, the handler words its tool call differently each time. */
async function startChatter(mesh: TestMesh, events: string[], name = 'chatter') {
  async function turn(way: string, self: Self): Promise<string> {
    if (way === 'quick') return way;
    if (way === 'durable') await self.step('first', () => 1);

    const text = `wording ${events.push('begin')}`;
    try {
      if (way === 'nested') return await self.call(chat, 'plain', { key: 'inner' });
      const reply = await (way === 'keyed' ? self.tool(rent, { key: 'van' }) : self.tool(book)).execute({
        text,
      });
      if (way === 'stuck') await self.sleep(Infinity);
      return await self.call(book, reply);
    } finally {
      events.push('finally');
    }
  }

  return (await mesh.start(defineAgent({ name, skills: [chat.handle(turn, { concurrency: 1 })] })))[0];
}

async function startWaiting(mesh: TestMesh, way: string) {
  const events: string[] = [];
  const stop = new AbortController();
  await mesh.start(hotel);
  const chatter = await startChatter(mesh, events);
  const result = mesh.user.call(chat, way, { key: 'ada', signal: stop.signal }).catch(({ code }) => code);
  await mesh.sleep(70_000);
  return { events, stop, chatter, result };
}

test.each([
  ['plain', 'wording 1', ['begin', 'finally']],
  ['keyed', 'wording 1', ['begin', 'finally']],
  ['nested', 'wording 2', ['begin', 'begin', 'finally', 'finally']],
  ['stuck', 'AMP-1505', ['begin', 'finally']],
])('a %s call runs once, pauses its deadline, and blocks no other key', (way, output, expected) =>
  testMesh(alone, async (mesh) => {
    const { events, result, chatter } = await startWaiting(mesh, way);
    expect(await mesh.user.call(chat, 'quick', { key: 'bo' })).toBe('quick');
    expect(chatter.agent.work.report()).toMatchObject([{ failed: 0 }]);

    await mesh.answer('approve');
    expect(await result).toBe(output);
    await mesh.sleep(3_000);
    expect(events).toEqual(expected);
  }),
);

test.each(['lost', 'stopped'])('the call resumes if its worker is %s', (how) =>
  testMesh(alone, async (mesh) => {
    const { chatter, result } = await startWaiting(mesh, 'plain');
    if (how === 'lost') chatter.agent.close();
    else await chatter.stop(Infinity);

    await mesh.sleep(70_000);
    await startChatter(mesh, [], 'second');
    await mesh.answer('approve');
    expect(await result).toBe('wording 1');
  }),
);

test('a cancellation reaches the waiting handler', () =>
  testMesh(alone, async (mesh) => {
    const { events, stop } = await startWaiting(mesh, 'plain');
    stop.abort();
    await mesh.until(() => events.includes('finally'));
  }));

test('a handler that has taken a step waits without a worker', () =>
  testMesh(alone, async (mesh) => {
    const { stop } = await startWaiting(mesh, 'durable');
    expect(await mesh.user.agent.queue('@state.chats').stats()).toMatchObject({ working: 0, waiting: 1 });
    stop.abort();
  }));
