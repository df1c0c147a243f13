/** A limit counts what is alive. Each test goes past a real limit. */
import { expect, test } from 'vitest';
import { connectSpace, createAgentKey, defineAgent, openMemory } from '../../../client.ts';
import { findNearLimits } from '../../../node/maintenance/lifetime-limits.ts';
import { defaultThresholds } from '../../../node/runtime/graph/index.ts';
import type { SpaceId } from '../../../protocol/brand.ts';
import { isLong } from '../../tiers.ts';
import { type AgingMesh, dayMs, playMesh, sleep } from './aging-mesh.ts';
import { repeat } from './writes.ts';

const withoutMerging = { ...defaultThresholds, shortEpochsMin: Infinity };

const play = (run: (mesh: AgingMesh) => Promise<void>, thresholds = defaultThresholds) =>
  playMesh({ nodes: 2, thresholds }, (mesh) => {
    mesh.boot(0);
    return run(mesh);
  });

test('a new node gets the claims of 1,100 connections, and then falls quiet', () =>
  play(async (mesh) => {
    const key = await createAgentKey();
    await repeat(1_100, async (run) => {
      const job = await mesh.connect('job', 0, { key });
      await job.graph.claim(`Run ${run}`);
      await job.stop();
    });
    mesh.boot(1);
    await sleep(30_000);

    expect(mesh.standing(1)).toHaveLength(1_100);
    expect(await mesh.measureIdle()).toBeLessThan(1_000);
  }));

test('a reconnecting onClaim gets exactly the claims that it missed', () =>
  play(async (mesh) => {
    const heard: string[] = [];
    const writer = await mesh.connect('writer', 0);
    mesh.boot(1);
    await mesh.start(defineAgent({ name: 'watcher', onClaim: ({ text }) => void heard.push(text) }), 1);
    await repeat(isLong ? 10_200 : 1_100, () => writer.graph.claim('old').then(() => sleep(2)));
    await sleep(10_000);

    heard.length = 0;
    mesh.crash(1);
    await repeat(20, () => writer.graph.claim('missed'));
    await sleep(20_000);
    mesh.boot(1);
    await sleep(60_000);
    expect(heard).toEqual(Array(20).fill('missed'));
  }));

test('a member that leaves keeps the claims of 100 epochs, also under a revoked permission', () =>
  play(async (mesh) => {
    const key = await createAgentKey();
    const owner = await mesh.connect('owner', 0);
    let member = await mesh.connect('nightly', 0, { key, kind: 'replica' });
    const { space } = await connectSpace(owner.agent, [key.did], { goal: 'Reports' });

    await repeat(100, async (run) => {
      member.agent.close();
      await sleep(500);
      member = await mesh.connect('nightly', 0, { key });
      await openMemory(member.agent, space.id).claim({ type: 'fact', text: `Report ${run}` });
    });
    await openMemory(owner.agent, space.id).setScopes({ '*': { write: [] } });
    await member.agent.send({ type: 'leave', space: space.id });
    await sleep(5_000);

    expect(mesh.peer(0).spaces.machine.members(space.id as SpaceId)!.members).toHaveLength(1);
    expect(mesh.standing(0, space.id)).toHaveLength(100);
  }, withoutMerging));

test('idle spaces make room for new ones, and open again with their data', () =>
  play(async (mesh) => {
    const { agent } = await mesh.connect('script', 0);
    const worker = await mesh.connect('worker', 0, { kind: 'replica' });
    const ids: string[] = [];

    await repeat(1_030, async (run) => {
      const { space } = await connectSpace(agent, [worker.agent.did], { goal: 'Notes' });
      ids.push(space.id);
      await openMemory(agent, space.id).counter('runs').add(1);
      if (run === 0) openMemory(agent, space.id).subscribe({}, () => undefined);
      await sleep(1);
    });

    expect([0, 1].map((at) => mesh.space(0, ids[at]) !== undefined)).toEqual([true, false]);
    await openMemory(agent, ids[1]!).counter('runs').add(1);
    expect(mesh.space(0, ids[1]).classic.counter('runs')).toBe(2);
  }));

test('only valid tokens count', () =>
  play(async (mesh) => {
    const { tokens } = mesh.peer(0);
    const expiresAt = Date.now() + 365 * dayMs;
    const create = (at: number) =>
      tokens.create({ name: `t${at}`, hash: `${at}`.padStart(64, '0'), may: ['ask'], expiresAt }).ok;
    for (let at = 0; at < 1_000; at++) create(at);

    expect(create(1_000)).toBe(false);
    tokens.revoke('t0');
    expect(create(1_000)).toBe(true);
  }));

test('a last-writer set warns before its lifetime limit, and then names it', () =>
  play(async (mesh) => {
    const set = (await mesh.connect('writer', 0)).memory.set('incidents', 'last-writer');
    const removeUpTo = (count: number) => repeat(count, (at) => set.remove(`${at}`.padEnd(200, '.')));

    await removeUpTo(120);
    expect(findNearLimits(mesh.peer(0))).toEqual([]);
    await removeUpTo(128);
    expect(findNearLimits(mesh.peer(0))).toMatchObject([{ kind: 'limit' }]);
    await expect(removeUpTo(160)).rejects.toMatchObject({ code: 'AMP-1707' });
  }));

test('a retention deletes the faded traces of an agent that has left', () =>
  play(async (mesh) => {
    const { memory, stop } = await mesh.connect('meter', 0);
    await repeat(20, (at) =>
      memory.deposit({ location: `${at}`, kind: 'k', amount: 1, halfLifeMs: at ? 60_000 : 30 * dayMs }),
    );
    await stop();
    await mesh.skipDays(34, 0);

    mesh.maintain(0, 30 * dayMs);
    expect(mesh.space(0).traces.markCount).toBe(1);
  }));
