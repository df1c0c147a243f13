/** Without a dispatcher, each unassigned gap or concern is taken promptly by exactly one agent. Time is virtual. */

import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { sha256 } from '../../../client/connection/index.ts';
import { type Expert, runExpert } from '../../../client.ts';
import { viewJob } from '../../../protocol/job/job-view.ts';
import { isLong } from '../../tiers.ts';
import { createFakeSpace, type FakeSpace } from './fake-space.ts';

/** An expert without skills that volunteers for any unassigned work, with the given fitness. */
function volunteer(fitness: number): Expert {
  return {
    judge: () => undefined,
    contribute: () => [],
    volunteers: () => fitness,
    take: (open) =>
      open.kind === 'gap'
        ? [{ type: 'proposal', content: { made: open.id }, meets: [open.id] }]
        : [{ type: 'answer', parent: open.id, content: 'mediated' }],
  };
}

function start(told: { agents: number; seed: number; isRedundancyChecked?: boolean; graceMs?: number }) {
  const space = createFakeSpace({ agents: told.agents, seed: told.seed, latencyMsMax: 60 });
  const ends = space.agents.map((agent, at) =>
    runExpert(agent, volunteer(((at * 37 + told.seed * 11) % 10) / 10), {
      volunteer: {
        ...(told.isRedundancyChecked === undefined ? {} : { isRedundancyChecked: told.isRedundancyChecked }),
        ...(told.graceMs === undefined ? {} : { graceMs: told.graceMs }),
      },
    }),
  );
  return {
    space,
    stop() {
      for (const end of ends) end();
      space.stop();
    },
  };
}

beforeEach(() => {
  vi.useFakeTimers();
  // WebCrypto hashes on another thread, and virtual time would run on meanwhile.
  vi.spyOn(crypto.subtle, 'digest').mockImplementation(
    async (_, bytes) => Uint8Array.from(sha256(bytes as Uint8Array)).buffer,
  );
});
afterEach(() => void vi.useRealTimers().restoreAllMocks());

const advance = vi.advanceTimersByTimeAsync;

/** Advances the clock until the condition holds, and returns the virtual ms that this took. */
async function until(holds: () => boolean): Promise<number> {
  const startMs = Date.now();
  while (!holds()) {
    expect(Date.now() - startMs).toBeLessThan(60_000);
    await advance(20);
  }
  return Date.now() - startMs;
}

const answersTo = (space: FakeSpace, concern: string) =>
  space.said.filter((entry) => entry.type === 'answer' && entry.parent === concern);

test('a planted gap is filled within 2 s by an agent that nobody named, and never by two', async () => {
  for (let seed = 1; seed <= 20; seed += 1) {
    const { space, stop } = start({ agents: 8, seed });
    await space.open('a guide to the city', [{ id: 'map', text: 'a map' }]);
    const filled = () => space.said.filter((entry) => entry.type === 'proposal');
    expect(await until(() => filled().length > 0), `seed ${seed}`).toBeLessThan(2_000);
    // Long enough for the least fit of the others to have acted as well.
    await advance(1_500);
    expect(filled().length, `seed ${seed}`).toBe(1);
    stop();
  }
});

test('a planted concern is mediated within 2 s by an agent that nobody named, and never by two', async () => {
  for (let seed = 101; seed <= 120; seed += 1) {
    const { space, stop } = start({ agents: 8, seed });
    await space.open('a guide to the city', []);
    const concern = await space.asker.send({
      type: 'concern',
      content: 'two parts contradict each other',
      space: space.id,
    });
    expect(await until(() => answersTo(space, concern).length > 0), `seed ${seed}`).toBeLessThan(2_000);
    await advance(1_500);
    expect(answersTo(space, concern).length, `seed ${seed}`).toBe(1);
    stop();
  }
});

test('when a volunteer goes silent, another takes over after its reservation expires', async () => {
  const space = createFakeSpace({ agents: 2, seed: 5, latencyMsMax: 20 });
  const ends = space.agents.map((agent) => runExpert(agent, volunteer(0.5), { volunteer: { graceMs: 50 } }));
  await space.open('a guide', [{ id: 'map', text: 'a map' }]);
  await space.asker.send({
    type: 'progress',
    task: space.said[0]!.id,
    fencing: 0,
    content: { intention: { about: ['map'], untilMs: Date.now() + 1_200 } },
    space: space.id,
  });
  await advance(900);
  expect(space.said.some((entry) => entry.type === 'proposal')).toBe(false);
  await until(() => space.said.some((entry) => entry.type === 'proposal'));
  for (const end of ends) end();
  space.stop();
});

test('an expert handles the most relevant items first, and is told how many it missed', async () => {
  const space = createFakeSpace({ agents: 1, seed: 10, latencyMsMax: 5 });
  const notes: string[] = [];
  const taken: { text: string; isPinned: boolean }[] = [];
  let droppedCount = 0;
  let isFlooded = false;
  const expert: Expert = {
    judge: () => undefined,
    contribute({ inbox, mine }) {
      if (mine.length === 0) return [{ type: 'proposal', content: 'a map' }];
      if (!isFlooded) return [];
      const all = inbox.take();
      taken.push(...all.changes);
      droppedCount += all.droppedCount;
      return [];
    },
  };
  const end = runExpert(space.agents[0]!, expert, {
    inbox: { capacity: 8, capabilities: ['draws city maps'] },
    onNote: (note) => notes.push(note),
  });
  await space.open('a guide to the city', []);
  await until(() => space.said.some((entry) => entry.type === 'proposal'));
  const mine = space.said.find((entry) => entry.type === 'proposal')!.id;
  await space.asker.send({ type: 'question', content: 'zzz', references: [mine], space: space.id });
  for (let at = 0; at < 60; at += 1) {
    const content = at === 30 ? 'which maps does the city need?' : `about hotels ${at}`;
    await space.asker.send({ type: 'question', content, space: space.id });
  }
  await advance(100);
  isFlooded = true;
  await space.asker.send({ type: 'question', content: 'and now?', space: space.id });
  await until(() => taken.length > 0);
  expect(taken.slice(0, 2).map((request) => request.text)).toEqual(['zzz', 'which maps does the city need?']);
  expect([taken[0]!.isPinned, taken.length]).toEqual([true, 9]);
  expect(droppedCount).toBeGreaterThanOrEqual(50);
  expect(notes.some((note) => note.startsWith('skipped '))).toBe(true);
  end();
  space.stop();
});

test('a lazy agent does nothing until something in the space concerns it', async () => {
  const space = createFakeSpace({ agents: 1, seed: 9, latencyMsMax: 5 });
  let lookCount = 0;
  const expert: Expert = {
    judge: () => undefined,
    contribute: () => {
      lookCount += 1;
      return [];
    },
  };
  const relevance = (text: string): number => (text.includes('maps') ? 1 : 0);
  const end = runExpert(space.agents[0]!, expert, { isLazy: true, relevance });
  await space.open('a guide to the city', []);
  for (let at = 0; at < 20; at += 1) {
    await space.asker.send({ type: 'question', content: `about hotels ${at}`, space: space.id });
  }
  await advance(300);
  expect(lookCount).toBe(0);
  await space.asker.send({ type: 'question', content: 'who draws maps?', space: space.id });
  await until(() => lookCount > 0);
  end();
  space.stop();
});

/** A fifth of the changes are concerns that any of ten agents could answer. */
async function runUnderLoad(changeCount: number, isRedundancyChecked: boolean) {
  const { space, stop } = start({ agents: 10, seed: 77, isRedundancyChecked, graceMs: 100 });
  await space.open('keep the guide right', []);
  const concerns: string[] = [];
  for (let at = 0; at < changeCount; at += 1) {
    const isConcern = at % 5 === 0;
    const sent = await space.asker.send(
      isConcern
        ? { type: 'concern', content: `something is wrong with part ${at}`, space: space.id }
        : { type: 'question', content: `seen ${at}`, space: space.id },
    );
    if (isConcern) concerns.push(sent);
    if (at % 50 === 49) await advance(50);
  }
  const answered = () =>
    new Set(space.said.filter((envelope) => envelope.type === 'answer').map((answer) => answer.parent));
  await until(() => answered().size === concerns.length);
  await advance(1_200);
  stop();
  const answers = space.said.filter((envelope) => envelope.type === 'answer').length;
  const byAgents = space.said.filter((envelope) => envelope.from !== space.asker.did).length;
  expect(viewJob(space.said).concerns.filter((concern) => concern.isOpen)).toEqual([]);
  return {
    concerns: concerns.length,
    answers,
    byAgents,
    duplicateShare: (answers - concerns.length) / answers,
  };
}

test.runIf(isLong)(
  '1,000 changes before ten agents: no storm, at most 5 % duplicates; without the check most are',
  async () => {
    const checked = await runUnderLoad(1_000, true);
    const unchecked = await runUnderLoad(100, false);
    process.stdout.write(
      `under load, with the check ${JSON.stringify(checked)}, without ${JSON.stringify(unchecked)}\n`,
    );
    expect(checked.duplicateShare).toBeLessThanOrEqual(0.05);
    expect(unchecked.duplicateShare).toBeGreaterThan(0.5);
    // Including announcements, the agents send fewer messages than the changes that they monitor.
    expect(checked.byAgents).toBeLessThan(1_000);
  },
);
