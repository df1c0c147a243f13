import { expect, test } from 'vitest';
import { chainOfCall, openTaskChains } from '../../../client/define/events/chains.ts';
import { readScope } from '../../../client/define/handlers/handler-scope.ts';

const id = '0123456789abcdef';

test.for([
  [999, true],
  [1_000, false],
] as const)('a task or a call with a delay of %i ms stays in its chain: %s', async ([delayMs, stays]) => {
  const chains = openTaskChains('poller');
  const [ofTask, ofCall] = await chains.run('feeds', { id: 'first', chain: `${id}/1` }, async () => [
    chains.describeNext(delayMs),
    chainOfCall(readScope(), 'poller', { isSubmitted: true, delayMs })?.id,
  ]);

  expect(ofTask).toBe(stays ? `${id}/2/poller` : undefined);
  expect(ofCall === id).toBe(stays);
});
