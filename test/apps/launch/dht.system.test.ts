import { afterAll, expect, test } from 'vitest';
import { createAgentKey } from '../../../client.ts';
import {
  deriveIdentity,
  describeProof,
  digestIssuer,
  signGrant,
  signInstance,
} from '../../../protocol/identity/instance-proof.ts';
import { nodesInProcess } from '../../harness/nodes.ts';

const mesh = nodesInProcess({ index: 'dht' });
afterAll(() => mesh.stop());

test('a node that keeps no foreign records still gives the instances of an agent one place in a search', async () => {
  const text = 'Tunes concert pianos';
  const user = await mesh.attach(await mesh.start(), 'user');
  const host = await mesh.start();
  const replicas = [
    await mesh.attach(host, 'tuner-0', [{ text }]),
    await mesh.attach(host, 'tuner-1', [{ text }]),
  ];
  const search = async () => (await user.discover(text))[0]!.hits;
  await expect.poll(search).toHaveLength(2);

  const owner = await createAgentKey();
  const grant = await signGrant(owner, {
    mesh: user.mesh,
    environment: '',
    deployment: 'shop',
    serial: 1,
    issuers: [digestIssuer(owner.did)],
  });
  for (const replica of replicas) {
    replica.announce(describeProof(await signInstance(owner, grant, 'tuner', replica.did)));
  }
  await expect.poll(search).toMatchObject([{ identity: deriveIdentity(grant, 'tuner') }]);
});
