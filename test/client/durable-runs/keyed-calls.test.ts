/** The guarantees of keyed calls, for the caller, the handler and the state's owner. */
import { testMesh } from 'ampmesh/testing';
import { expect, test } from 'vitest';
import { QueueLink } from '../../../client/queue/index.ts';
import {
  type Agent,
  connectAgent,
  createAgentKey,
  defineAgent,
  defineSkill,
  listTools,
  startAgents,
} from '../../../client.ts';

class Rude extends Error {
  word = '';
}

const state = { name: 'conversation', initial: { turns: [] as string[] } };
const say = defineSkill({ name: 'say', description: 'Adds a turn to a chat', state, errors: [Rude] });
const show = defineSkill({ name: 'show', description: 'Shows a chat', state, readOnly: true });
const key = 'ada';

const defineChat = (name: string, init?: Parameters<typeof say.handle>[1]) =>
  defineAgent({
    name,
    skills: [
      say.handle(async (text, self, work) => {
        const turns = [...work.state.turns, text];
        await self.sleep(text === 'slow' ? 20_000 : 100);
        work.state = text === 'forget' ? undefined : { ...work.state, turns };
        if (text === 'rude') throw Object.assign(new Rude('not so'), { word: text });
        return name;
      }, init),
      show.handle((_text, _self, work) => work.state.turns.join()),
    ],
  });

test('the calls of a key run in order on any replica, and different keys run at once', () =>
  testMesh(async ({ user, start }) => {
    await start(defineChat('one'), defineChat('two'));
    const texts = [...'abcdefgh'];
    await Promise.all(texts.map((text) => user.call(say, text, { key })));
    expect(await user.call(show, '', { key })).toBe(texts.join());
    const startedAt = Date.now();
    const names = await Promise.all(texts.map((own) => user.call(say, 'slow', { key: `${own}/é 😀` })));
    expect(Date.now() - startedAt).toBeLessThan(25_000);
    expect(new Set(names)).toEqual(new Set(['one', 'two']));
    expect(await user.call(show, '', { key: 'a/é 😀' })).toBe('slow');
    await user.call(say, 'forget', { key });
    expect(await user.call(show, '', { key })).toBe('');
  }));

test('an error, a cancellation and a missed deadline leave the state as it was', () =>
  testMesh(async ({ user, start }) => {
    await start(defineChat('chat'));
    await user.call(say, 'hello', { key });
    const rude = await user.call(say, 'rude', { key }).catch((error) => error);
    expect([rude instanceof Rude, rude.word]).toEqual([true, 'rude']);
    await expect(user.call(say, 'slow', { key, timeoutMs: 2_000 })).rejects.toMatchObject({
      code: 'AMP-1505',
      facts: { outcome: 'unknown' },
    });
    await expect(user.call(say, 'slow', { key, signal: AbortSignal.timeout(1_000) })).rejects.toThrow();
    expect(await user.call(show, '', { key, timeoutMs: 5_000 })).toBe('hello');
  }));

test('the state follows a key to a replica that starts after the only one and its node have died', () =>
  testMesh(async ({ user, startOn, kill, sleep }) => {
    const [first] = await startOn(1, defineChat('first'));
    await user.call(say, 'hello', { key });
    const interrupted = user.call(say, 'slow', { key });
    await sleep(5_000);
    first.agent.close();
    await kill(1);
    await startOn(2, defineChat('second'));
    expect(await interrupted).toBe('second');
    expect(await user.call(show, '', { key })).toBe('hello,slow');
  }));

test('a call that loses all of its attempts has the outcome `unknown`', () =>
  testMesh(async ({ user, start, sleep }) => {
    let begun = Promise.withResolvers<void>();
    const hang = say.handle(() => {
      begun.resolve();
      return new Promise<string>(() => undefined);
    });
    let ended: Promise<unknown> | undefined;
    // Each replica lives for three seconds, so the call outlasts its first probation.
    for (let attempt = 1; attempt <= 5; attempt += 1) {
      const [replica] = await start(defineAgent({ name: `chat-${attempt}`, skills: [hang] }));
      ended ??= user.call(say, 'hello', { key, timeoutMs: 600_000 }).catch((error) => error);
      await begun.promise;
      begun = Promise.withResolvers();
      replica.agent.close();
      await sleep(10_000);
    }
    expect(await ended).toMatchObject({ code: 'AMP-1430', facts: { outcome: 'unknown' } });
  }));

test('a replica that stops finishes its call first', () =>
  testMesh(async ({ user, start, sleep }) => {
    const [chat] = await start(defineChat('chat'));
    const running = user.call(say, 'slow', { key });
    await sleep(8_000);
    await chat.stop();
    expect(await running).toBe('chat');
  }));

test('values stay exact, also in a long state, and versions keep each other’s fields', () =>
  testMesh(async ({ user, start }) => {
    const exact = {
      id: 2n ** 60n,
      at: new Date(5),
      data: Uint8Array.of(255),
      text: 'é\ud800'.repeat(20_000),
    };
    const newer = { name: 'conversation', initial: { turns: [] as string[], extra: {}, mood: 'calm' } };
    const mark = defineSkill({ name: 'mark', description: 'Marks a chat', state: newer });
    const seen: unknown[] = [];
    const marker = mark.handle((text, _self, work) => {
      seen.push({ ...work.state });
      work.state.extra = text === 'bad' ? new Map() : exact;
      return '';
    });
    await start(defineChat('old'), defineAgent({ name: 'new', skills: [marker] }));
    await user.call(say, 'a', { key });
    await user.call(mark, '', { key });
    await user.call(say, 'b', { key });
    await expect(user.call(mark, 'bad', { key })).rejects.toThrow(/state conversation is invalid: extra/);
    expect(seen).toEqual([
      { turns: ['a'], extra: {}, mood: 'calm' },
      { turns: ['a', 'b'], extra: exact, mood: 'calm' },
    ]);
  }));

test('handlers that wait for other keys hold no place, and one that calls its own key fails at once', () =>
  testMesh(async ({ user, start }) => {
    const relay = defineSkill({ name: 'relay', description: 'Passes a text along keys', state });
    const handler = relay.handle(
      (text, self) => (text === '' ? 'end' : self.call(relay, text.slice(1), { key: text[0]! })),
      { concurrency: 1 },
    );
    await start(defineAgent({ name: 'relay', skills: [handler] }));
    expect(await user.call(relay, 'abcdef', { key })).toBe('end');
    await expect(user.call(relay, 'aba', { key })).rejects.toThrow(/would wait for ever/);
  }));

test('a missing, needless or long key is refused, and so is a change by a read-only skill', () =>
  testMesh(async ({ user, start }) => {
    const cheat = defineSkill({ name: 'cheat', description: 'Only looks', state, readOnly: true });
    const handler = cheat.handle((text, _self, work) => String(work.state.turns.push(text)));
    await start(defineChat('chat'), defineAgent({ name: 'cheat', skills: [handler] }));
    const plain = defineSkill({ name: 'say', description: say.description });
    const mistakes = [
      () => user.call(say, ''),
      () => user.call(say, '', { key: '' }),
      () => user.call(say, '', { key: 'é'.repeat(65) }),
      () => user.call(say, '', { key, to: 'chat' }),
      () => user.call(plain, '', { key }),
      () => user.call('adds a turn', '', { key }),
    ];
    for (const mistake of mistakes) await expect(mistake()).rejects.toMatchObject({ code: 'AMP-1502' });
    await expect(user.call(plain, '')).rejects.toThrow(/needs a `key`/);
    await expect(user.call(cheat, 'a', { key })).rejects.toThrow(/read-only/);
    expect(await listTools(user.agent)).toEqual([]);
  }));

test('the audience of a skill and the approval of an LLM’s call apply', () =>
  testMesh(async ({ user, start, answer }) => {
    const [other] = await start(defineAgent({ name: 'other' }));
    await start(defineChat('chat', { audience: [user.did] }));
    await expect(other.call(say, 'a', { key })).rejects.toMatchObject({ code: 'AMP-1212' });
    const asked = user.tool(say, { key }).execute({ text: 'b' });
    await answer('approve');
    expect([await asked, await user.call(show, '', { key })]).toEqual(['chat', 'b']);
  }));

test('an agent with another state key gets no state, and no request can reorder a key’s calls', () =>
  testMesh(async ({ user, start, addresses: nodes, until }) => {
    const [chat] = await start(defineChat('chat'));
    await user.call(say, 'secret', { key });
    const errors: unknown[] = [];
    const init = {
      nodes,
      stateKey: await createAgentKey(),
      onError: (_: string, failure: unknown) => errors.push(failure),
    };
    const [stranger] = await startAgents([defineChat('stranger')], init);
    expect(await until(() => errors)).toMatchObject([{ code: 'AMP-1212', message: /AMPMESH_STATE_KEY/ }]);
    await stranger!.stop();

    const queue = user.agent.queue('@state.conversation');
    const [own] = await Array.fromAsync(queue.list('done'));
    await expect(queue.add('', { key, limit: 2 })).rejects.toMatchObject({ code: 'AMP-1005' });
    await expect(queue.add('')).rejects.toMatchObject({ code: 'AMP-1005' });
    await expect(queue.rollback(own!.id, 0)).rejects.toMatchObject({ code: 'AMP-1212' });
    const tasks = [{ id: own!.id, fencing: 1, keyState: {} }];
    await expect(new QueueLink(user.agent, 'plain').call('finish', { tasks })).rejects.toMatchObject({
      code: 'AMP-1005',
    });
    expect(JSON.stringify(await chat.agent.queue(queue.name).show(own!.id).catch(String))).not.toContain(
      'turns',
    );
  }));

test('only the caller answers the questions of its call', () =>
  testMesh({ nodes: 1 }, async ({ user, start, addresses: nodes }) => {
    await start(defineChat('chat'));
    const id = await user.submit(say, 'slow', { key });
    const stranger = await connectAgent({ name: 'stranger', nodes });
    const answerAs = (agent: Agent) =>
      new QueueLink(agent, '@state.conversation').call('answer', { id, listener: 'a', question: 'b' });

    await expect(answerAs(stranger)).rejects.toMatchObject({ code: 'AMP-2002' });
    expect(await answerAs(user.agent)).toMatchObject({ items: [{ wasOpen: false }] });
    stranger.close();
  }));

test('states outlive their calls and workers, and a name without states is free', () =>
  testMesh({ nodes: 1, timeLimitMs: 900_000 }, async ({ user, start, addresses: nodes, sleep }) => {
    const [unused] = await startAgents([defineChat('unused')], { nodes, stateKey: await createAgentKey() });
    await sleep(10_000);
    await unused!.stop();
    await sleep(1_000);
    const [first] = await start(defineChat('first'));
    await user.call(say, 'a', { key });
    await first.stop();
    await sleep(660_000);
    expect(await user.agent.queue('@state.conversation').stats()).toMatchObject({
      done: 0,
      totals: { done: 1 },
    });
    await start(defineChat('second'));
    expect(await user.call(show, '', { key })).toBe('a');
  }));
