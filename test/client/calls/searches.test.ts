/** Document searches travel as calls. */
import { testMesh } from 'ampmesh/testing';
import { expect, test } from 'vitest';
import { askOwner, serveDocuments } from '../../../apps/documents/client/index.ts';
import { connectAgent } from '../../../client.ts';

test('a search sends no mail, and an owner that has left is reported as silent', () =>
  testMesh(async ({ user, addresses, sleep }) => {
    const owner = await connectAgent({ nodes: addresses.slice(1), name: 'owner' });
    const mail: string[] = [];
    for (const agent of [owner, user.agent]) agent.on('message', ({ type }) => void mail.push(type));
    const search = async (text: string) => [{ file: 'a.md', text, score: 0.8 }];
    serveDocuments(owner, { share: 'passages', version: () => '1', search });
    await sleep(3_000);
    const ask = () => askOwner(user.agent, owner.did, { text: 'pump', limit: 1 }, { timeoutMs: 2_000 });
    expect(await ask()).toMatchObject({ name: 'owner', passages: [{ text: 'pump' }] });
    expect(mail).toEqual([]);
    owner.close();
    await sleep(1_000);
    expect(await ask()).toBe('no reply within 2 s');
  }));
