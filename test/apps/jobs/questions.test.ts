/** A question runs nothing with effects, unless it names the agent. `python/tests/test_defaults.py` has the same cases. */
import { defineAgent, defineSkill } from 'ampmesh';
import { type TestMesh, testMesh } from 'ampmesh/testing';
import { expect, test } from 'vitest';
import { type AskInit, ask, composeAnswer } from '../../../client.ts';

const question = 'Did we send a voucher to the customer Kim?';
const sends = { name: 'voucher', description: 'Sends a voucher to a customer' };

async function startShop(mesh: TestMesh, name: string, ...skills: Parameters<typeof defineSkill>[0][]) {
  const ran: string[] = [];
  const handlers = skills.map((init) =>
    defineSkill(init as typeof sends).handle(() => `${name} ${ran.push(init.name)}`),
  );
  const [shop] = await mesh.start(defineAgent({ name, skills: handlers }));
  return { ran, did: shop!.agent.did };
}

const askMesh = ({ user }: TestMesh, init: Partial<AskInit> = {}) =>
  ask(user.agent, { query: question, ...init });

test('a question runs no skill with effects, and its error names that skill', () =>
  testMesh(async (mesh) => {
    const { ran, did } = await startShop(mesh, 'shop', sends);
    await expect(askMesh(mesh)).rejects.toMatchObject({
      code: 'AMP-1406',
      facts: { skills: ['shop/voucher'] },
    });
    await expect(askMesh(mesh, { only: [did], chosen: 'by-guess' })).rejects.toThrow('AMP-1406');
    await expect(askMesh(mesh, { only: [did], isUnnamed: true })).rejects.toThrow('AMP-1406');
    expect(ran).toEqual([]);

    await askMesh(mesh, { only: [did] });
    expect(ran).toEqual(['voucher']);
  }));

test.for([
  [{ readOnly: true }, ['voucher']],
  [{ llm: 'allow' }, ['voucher']],
  [{ readOnly: true, llm: 'hide' }, ['voucher']],
  [{ readOnly: true, llm: 'approve' }, []],
  [{ llm: 'hide' }, []],
  [{ idempotent: true }, []],
] as const)('for a skill with %j, a question runs %j', ([options, expected]) =>
  testMesh(async (mesh) => {
    const { ran } = await startShop(mesh, 'shop', { ...sends, ...options });
    await Promise.allSettled([askMesh(mesh)]);
    expect(ran).toEqual(expected);
  }),
);

test('the read-only skill of an agent takes the question, although its neighbour fits better', () =>
  testMesh(async (mesh) => {
    const lists = { name: 'list', description: 'Lists the vouchers of a customer', readOnly: true };
    const { ran } = await startShop(mesh, 'shop', sends, lists);
    await askMesh(mesh, { query: 'Send a voucher to a customer?' });
    expect(ran).toEqual(['list']);
  }));

test('an answer names the skills that ran', () =>
  testMesh(async (mesh) => {
    const shops = [
      await startShop(mesh, 'north', { ...sends, readOnly: true }),
      await startShop(mesh, 'south', { ...sends, readOnly: true }),
    ];
    const { text } = composeAnswer(await askMesh(mesh, { only: shops.map(({ did }) => did) }));
    expect(
      text
        .split('\n')
        .at(-1)!
        .match(/\w+\/voucher/g)
        ?.sort(),
    ).toEqual(['north/voucher', 'south/voucher']);
  }));
