/** Who may call a skill: programs, LLMs and an audience. */
import { testMesh } from 'ampmesh/testing';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { toolRequestMark } from '../../../client/tools/index.ts';
import {
  callTool,
  connectAgent,
  defineAgent,
  defineSkill,
  getDone,
  listTools,
  requestTask,
  serveModel,
} from '../../../client.ts';

const input = z.object({ order: z.string() });
const refund = defineSkill({ name: 'refund', description: 'Refunds an order', input });
const balance = defineSkill({ name: 'balance', description: 'Shows the balance', input, readOnly: true });
const wipe = defineSkill({ name: 'wipe', description: 'Deletes an account', input, llm: 'hide' });
const order = { order: 'A1' };

function createBank() {
  const runs: string[] = [];
  const skills = [refund, balance, wipe].map((skill) => skill.handle(() => String(runs.push(skill.name))));
  return { runs, bank: defineAgent({ name: 'bank', skills }) };
}

test('every way in which an LLM reaches an unmarked skill waits for a person at the skill’s node', () =>
  testMesh(async ({ user, startOn, addresses, answer, sleep }) => {
    const { runs, bank } = createBank();
    const [{ did }] = await startOn(1, bank);
    const llm = await connectAgent({ nodes: addresses, name: 'clerk' });
    serveModel(llm, {
      can: 'Helps',
      models: [{ name: 'm', call: () => expect.unreachable(), window: 8_192 }],
    });
    const ways = {
      'a shared tool': () => callTool(llm, 'bank/refund', order),
      'a task': () => getDone(llm, [did], order, { skill: 'refund', tries: 1 }),
      'an MCP client': () => callTool(user.agent, 'bank/refund', order, { forLlm: true }),
      'a framework': () => user.tool(refund).execute(order),
      'a framework, by mail': () => user.tool(refund, { durable: true }).execute(order),
      'release 0.5.0': () =>
        requestTask(user.agent, did, {
          [toolRequestMark]: JSON.stringify({ call: { name: 'refund', input: order } }),
        }),
    };
    for (const [way, call] of Object.entries(ways)) {
      for (const verdict of ['deny', 'approve'] as const) {
        const ended = call().then(JSON.stringify, String);
        await sleep(2_000);
        expect(runs, way).toEqual([]);
        expect(await answer(verdict)).toContain('bank/refund with {"order":"A1"}');
        expect((await ended).includes('a person denied it'), way).toBe(verdict === 'deny');
        expect(runs.splice(0), way).toEqual(verdict === 'deny' ? [] : ['refund']);
      }
    }
  }));

test('an LLM runs a read-only skill at once and cannot reach a hidden one, whereas a program runs all', () =>
  testMesh(async ({ user, start }) => {
    const { runs, bank } = createBank();
    await start(bank);
    expect(await listTools(user.agent, { forLlm: true })).toMatchObject([
      { id: 'bank/balance', isReadOnly: true, needsApproval: false },
      { id: 'bank/refund', isReadOnly: false, needsApproval: true },
    ]);
    expect(await user.tool(balance).execute(order)).toBe('1');
    expect(await user.tool(wipe).execute(order)).toContain('not for LLMs');
    expect(await callTool(user.agent, 'bank/wipe', order, { forLlm: true })).toMatchObject({ isError: true });
    await user.call(wipe, order);
    await callTool(user.agent, 'bank/refund', order);
    expect(runs).toEqual(['balance', 'wipe', 'refund']);
  }));

test('a skill with an audience refuses all others, on every path', () =>
  testMesh(async ({ user, start }) => {
    const [clerk] = await start(defineAgent({ name: 'clerk' }));
    const handler = refund.handle((_, __, { caller }) => caller.name, { audience: [clerk.did] });
    const [{ did }] = await start(defineAgent({ name: 'bank', skills: [handler] }));
    for (const durable of [false, true]) expect(await clerk.call(refund, order, { durable })).toBe('clerk');
    await expect(user.call(refund, order)).rejects.toMatchObject({ code: 'AMP-1212' });
    await expect(user.call(refund, order, { durable: true })).rejects.toThrow('audience');
    await expect(requestTask(user.agent, did, order)).rejects.toThrow('audience');
    expect(await listTools(user.agent)).toEqual([]);
  }));
