/** Parts in durable runs on real nodes: erasure, and a run that release 0.10.0 has begun. */
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import * as today from '../../../client.ts';
import { findFilesWith, runCommand } from '../../crdt/graph/real-disks.ts';
import { nodesAsProcesses, until } from '../../harness/nodes.ts';
import { importClient } from '../../package/unpack-release.ts';

type Client = typeof today;

const mesh = nodesAsProcesses();
const clients: Record<string, Client> = { today };
const stateKey = await today.createAgentKey();

const defineStored = (name: string) =>
  today.defineSkill({ name, description: `Can ${name}`, state: { name }, replay: 'strict' });

beforeAll(async () => {
  await mesh.start();
  clients['0.10.0'] = await importClient('0.10.0');
});
afterAll(() => mesh.stop());

async function start(client: Client, definition: today.AgentDefinition) {
  const [node] = mesh.nodes;
  const nodes = [{ url: node!.agentUrl, token: node!.agentToken }];
  const connect = async () => ({ key: await client.createAgentKey(), nodes });
  const init = { connect, stateKey, llm: () => ({ text: 'ok', tokens: 1 }), onWarning: () => undefined };
  const [running] = await client.startAgents([client.defineAgent(definition)], init);
  onTestFinished(() => running!.stop(0));
  return running!;
}

test.each([
  ['0.10.0', 'today', 6],
  ['today', 'today', 4],
])(
  'a run moves from %s to %s in a coalition, whose three parts then have %i runs',
  async (first, second, runCount) => {
    const name = `${first}-${second}`.replaceAll('.', '');
    const lead = defineStored(`lead${name}`);
    const send = today.defineSkill({ name: `send${name}`, description: 'Sends a letter' });
    const crashed = Promise.withResolvers<void>();
    const sent: string[] = [];
    let heardCount = 0;

    const sender = send.handle(async (text) => {
      sent.push(text);
      if (text === 'c') await crashed.promise;
      return text;
    });
    const leader = (isToday: boolean) =>
      lead.handle(async (_, self) => {
        await self.formCoalition({ goal: 'Proof', parts: { proof: send.with('proof') } });
        const parts = { a: send.with('a'), b: send.with('b'), c: send.with('c') };
        const more = isToday && { onPart: () => heardCount++ };
        return Object.values((await self.formCoalition({ goal: 'Send', parts, ...more })).results).join('');
      });

    const clerk = await start(today, { name: `clerk${name}`, skills: [sender] });
    const boss = await start(clients[first]!, { name: `boss${name}`, skills: [leader(first === 'today')] });
    const result = clerk.call(lead, '', { key: 'a', timeoutMs: 200_000 });
    await until(() => sent.length === 4 && (first !== 'today' || heardCount === 2));
    boss.agent.close();
    crashed.resolve();

    await start(clients[second]!, { name: `boss${name}`, skills: [leader(second === 'today')] });
    expect(await result).toBe('abc');
    expect(sent.filter((text) => text === 'proof')).toHaveLength(1);
    expect(sent.length - 1).toBe(runCount);
  },
);

test.each(['plain', 'keyed'])('erasing a claim reaches a %s part that has got its text', async (kind) => {
  const secret = `okapi${kind}77`;
  const lead = defineStored(`lead-${kind}`);
  const file = defineStored(`file-${kind}`);
  const copy = today.defineSkill({ name: `copy-${kind}`, description: 'Copies a note' });

  const leader = lead.handle(async (_, self) => {
    const { text } = (await self.graph.query()).find((graphClaim) => graphClaim.text.includes(secret))!;
    const part = kind === 'keyed' ? file.with(text, { key: 'a' }) : copy.with(text);
    await self.formCoalition({ goal: 'File it', parts: { part } });
    return 'filed';
  });
  const skills = [copy.handle((text) => text), file.handle((text, self) => self.step('note', () => text))];
  await start(today, { name: `clerk-${kind}`, skills });
  const boss = await start(today, { name: `boss-${kind}`, skills: [leader] });

  const claim = await boss.graph.claim(`The patient has ${secret}`);
  await boss.call(lead, '', { key: 'a', idempotencyKey: 'a' });
  expect(findFilesWith(secret, mesh.folder)).not.toEqual([]);

  expect((await runCommand(join(mesh.folder, 'home'), mesh.nodes[0]!, 'graph', 'erase', claim)).code).toBe(0);
  await expect.poll(() => findFilesWith(secret, mesh.folder), { interval: 500, timeout: 60_000 }).toEqual([]);
});
