import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import type { Did } from '../../../../protocol/brand.ts';
import { viewJob } from '../../../../protocol/job/job-view.ts';
import type { Envelope } from '../../../../protocol/messages.ts';
import { type CoordinatorComponents, createCoordinator } from './coordinator.ts';

const [asker, ann, ben] = ['asker', 'ann', 'ben'] as [Did, Did, Did];
const goal = {
  amp: '1',
  id: 'goal',
  mesh: 'm',
  type: 'broadcast',
  from: asker,
  at: 0,
  ttlMs: 1,
  sig: '',
  query: 'a journey',
  requirements: [{ id: 'hotel', text: 'a hotel' }],
  context: { team: { providers: { hotel: [ben] }, witnesses: [ann, ben] } },
} as Envelope;

beforeEach(() => void vi.useFakeTimers({ now: 0 }));
afterEach(() => void vi.useRealTimers());

/**
 * Ann coordinates and Ben promised the hotel. Returns her notes over one minute, given her node's reports of his
 * presence.
 */
async function coordinate(node: {
  readonly takesMs: number;
  readonly isBenThere: (atMs: number) => boolean;
}) {
  const entries = [goal];
  const notes: string[] = [];
  const space: CoordinatorComponents['space'] = {
    isClosed: false,
    view: () => viewJob(entries),
    members: () => [asker, ann, ben],
    async post(draft) {
      const id = `e${entries.length}`;
      const envelope = { amp: '1', id, mesh: 'm', from: ann, at: Date.now(), ttlMs: 1, sig: '' };
      entries.push({ ...draft, ...envelope } as Envelope);
      return id;
    },
  };
  const coordinator = createCoordinator({
    agent: {
      did: ann,
      async askNode() {
        const isOnline = node.isBenThere(Date.now());
        await new Promise((resolve) => setTimeout(resolve, node.takesMs));
        return { type: 'found', items: [{ did: ben, isOnline }], ref: '' };
      },
    },
    space,
    integrate: async () => undefined,
    onNote: (note) => notes.push(note),
    onProblem(error) {
      throw error;
    },
  });
  coordinator.look();
  await vi.advanceTimersByTimeAsync(60_000);
  coordinator.stop();
  return notes;
}

test('a lost member is detected within seconds, and its part is closed', async () => {
  const notes = await coordinate({ takesMs: 5, isBenThere: () => false });
  expect(notes).toContainEqual(expect.stringMatching(/^asks: Nobody is at: hotel/));
  expect(notes).toContainEqual(
    expect.stringMatching(/^closes the parts and objections that no agent will handle: hotel/),
  );
});

test('a member whose busy node is slow to answer is not treated as lost', async () => {
  const notes = await coordinate({ takesMs: 2_000, isBenThere: (atMs) => atMs < 5_000 || atMs > 15_000 });
  expect(notes).toEqual(['coordinates']);
});
