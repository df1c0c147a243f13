import { expect, test } from 'vitest';
import { copiesOf, inTeamWorld } from './team-world.ts';

const init = { nodeCount: 2, delayMs: () => 3_000, reply: () => 'Porto' };
/** With a condition on the bids, a request is a broadcast. */
const byBroadcast = { confidenceMin: 0 };

test('in a large mesh only a shortlist bids, and an agent outside it that knows the answer', () =>
  inTeamWorld(
    {
      ...init,
      roles: {
        ...copiesOf(100),
        keeper: { can: 'Repairs bicycles', instructions: 'The P-4 is made in Porto.' },
      },
    },
    async ({ ask, owner, agents }) => {
      const bidders = new Set<string>();
      owner.on('message', ({ type, from }) => void (type === 'capability_match' && bidders.add(from)));
      const { end } = await ask('Answer this question: where is the P-4 made?', byBroadcast);
      expect(end).toBe('complete');
      expect(bidders).toContain(agents.get('keeper')!.did);
      expect(bidders.size).toBeLessThanOrEqual(14);
    },
  ));

test('all may bid when the shortlisted agents stay silent', () => {
  const paused = Object.entries(copiesOf(100)).map(([name, role]) => [
    name,
    { ...role, isPaused: () => true },
  ]);
  return inTeamWorld(
    { ...init, roles: { ...Object.fromEntries(paused), last: { can: 'Repairs bicycles' } } },
    async ({ ask }) => {
      expect(await ask('Who answers questions?', byBroadcast)).toMatchObject({
        end: 'complete',
        offers: [{ name: 'last' }],
      });
    },
  );
});
