import { expect, test } from 'vitest';
import { type Agent, connectAgent, connectSpace, decide, onBallot, openTopic } from '../../../client.ts';
import type { Envelope } from '../../../protocol/messages.ts';
import { spaceFullMark } from '../../../protocol/space/space-limits.ts';
import { addressOfPlace } from '../../../sim/programs/virtual-network.ts';
import { isLong } from '../../tiers.ts';
import { inWorld, range, sleep } from './world.ts';

async function join(node: number) {
  const agent = await connectAgent({ name: `member${node}`, nodes: [addressOfPlace(node)] });
  const counts = { mailed: 0, unstored: 0 };
  agent.on('error', ({ code }) => code === 'AMP-1423' && counts.unstored++);
  agent.on('message', ({ type, from, space, id }) => {
    if (type === 'proposal') counts.mailed++;
    if (type === 'invite') void agent.send({ type: 'accept', to: from, space, invitation: id });
  });
  onBallot(agent, () => 'yes');
  return { agent, counts };
}

async function meet() {
  const owner = await join(0);
  const guest = await join(1);
  await sleep(1_000);
  const { space } = await connectSpace(owner.agent, [guest.agent.did], { goal: 'Notes' });
  return { owner, guest, space };
}

test.each([
  { limit: 'entries', count: 10_040, length: 1 },
  { limit: 'bytes', count: 600, length: 60_000 },
])('a space that is full of $limit says so, mails its posts, votes and closes', ({ count, length }) =>
  inWorld('gossip', 2, async () => {
    const { owner, guest, space } = await meet();
    const content = 'a'.repeat(length);
    const post = (at: number) =>
      (at % 2 ? owner : guest).agent.send({ type: 'proposal', space: space.id, content });
    for (const _ of range(count / 20)) {
      await Promise.all(range(20).map(post));
      await sleep(50);
    }
    await sleep(60_000);

    const read = async (agent: Agent) => (await agent.query('space', space.id)).items as Envelope[];
    const history = await read(owner.agent);
    const storedCount = history.filter(({ type }) => type === 'proposal').length;
    expect(storedCount + owner.counts.unstored + guest.counts.unstored).toBe(count);
    expect(owner.counts.mailed + guest.counts.mailed).toBe(count);
    expect(history.filter(({ ext }) => ext?.[spaceFullMark]).length).toBeOneOf([1, 2]);
    expect((await read(guest.agent)).length).toBe(history.length);

    const topic = openTopic(owner.agent, 'notes', { space: space.id });
    await expect(topic.publish(content)).rejects.toMatchObject({ code: 'AMP-1423' });
    const vote = decide(owner.agent, space.id, {
      question: 'Go?',
      options: ['yes', 'no'],
      rule: 'majority',
      deadlineMs: 30_000,
    });
    expect(await vote).toMatchObject({ outcome: 'yes' });

    await guest.agent.send({ type: 'leave', space: space.id });
    await sleep(2_000);
    expect(space.members()).toEqual([owner.agent.did]);
    await space.dissolve('done');
    await sleep(2_000);
    expect(space.isClosed).toBe(true);
  }),
);

test.runIf(isLong)('measures the cost of a post in a long and in a short space', () =>
  inWorld('gossip', 2, async () => {
    const { owner, guest, space: long } = await meet();

    /** The client adds the digest of one member's posts, and the node that of the other's. */
    async function measure(space: typeof long, count: number): Promise<number> {
      const before = process.cpuUsage();
      for (const _ of range(count / 2)) {
        const post = { type: 'proposal', content: 'a' } as const;
        await Promise.all([space.post(post), guest.agent.send({ ...post, space: space.id })]);
        await sleep(20);
      }
      return process.cpuUsage(before).user / 1_000 / count;
    }

    await measure(long, 8_100);
    const lateMs = await measure(long, 1_800);
    let earlyMs = 0;
    for (const _ of range(9)) {
      const { space } = await connectSpace(owner.agent, [guest.agent.did], { goal: 'Notes' });
      earlyMs += (await measure(space, 200)) / 9;
    }
    process.stdout.write(
      `CPU ms around post 100: ${earlyMs.toFixed(2)}, around post 9,000: ${lateMs.toFixed(2)}\n`,
    );
    expect(lateMs / earlyMs).toBeLessThanOrEqual(1.5);
  }),
);
