import { expect, test } from 'vitest';
import type { Did } from '../../../protocol/brand.ts';
import type { Envelope } from '../../../protocol/messages.ts';
import type { SpaceService } from '../spaces/index.ts';
import { ThreadService } from './thread-service.ts';

test('the threads of dormant agents are dropped, and those of the others stay', () => {
  const agents = Array.from({ length: 1_024 }, (_, at) => `did:key:${at}` as Did);
  const [awake, dormant] = agents as [Did, Did];
  const threads = new ThreadService({} as SpaceService, { isAwake: (agent) => agent === awake });
  const broadcast = { id: 'first' } as Envelope;
  for (const agent of agents) threads.recordBroadcast(broadcast, agent);

  expect([threads.takesPart(awake, 'first'), threads.lastBroadcast(awake)]).toEqual([true, broadcast]);
  expect([threads.takesPart(dormant, 'first'), threads.lastBroadcast(dormant)]).toEqual([false, undefined]);
});
