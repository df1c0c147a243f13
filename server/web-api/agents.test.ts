import { expect, test } from 'vitest';
import type { Observability } from '../../node/observability/index.ts';
import { describeProof, type InstanceProof } from '../../protocol/identity/instance-proof.ts';
import { listPublic } from './agents.ts';

test('the proof of a deployed agent is not one of its skills', () => {
  const proof = describeProof({ instance: { name: 'careful' } } as InstanceProof);
  const skill = { capability: 'price', text: 'Prices a room' };
  const records = () => [proof, skill].map((one) => ({ body: { ...one, audience: 'mesh' } }));
  const observability = { peer: { capabilities: { index: { records } } } } as unknown as Observability;

  expect(listPublic(observability)).toMatchObject([skill]);
});
