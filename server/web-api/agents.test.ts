import { expect, test } from 'vitest';
import type { Observability } from '../../node/observability/index.ts';
import { describeProof, type InstanceProof } from '../../protocol/identity/instance-proof.ts';
import { listOffers } from './agents.ts';

test('the proof of a deployed agent is not one of its skills', () => {
  const proof = describeProof({ instance: { name: 'careful' } } as InstanceProof);
  const skill = { capability: 'price', text: 'Prices a room' };
  const recordsOf = () => [proof, skill].map((capability) => ({ body: { ...capability, audience: 'mesh' } }));
  const observability = { peer: { capabilities: { index: { recordsOf } } } } as unknown as Observability;

  expect(
    listOffers(observability, { did: 'careful' as never, capabilities: [proof.text, skill.text] }),
  ).toMatchObject([skill]);
});
