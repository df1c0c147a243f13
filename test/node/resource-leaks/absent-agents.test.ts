/** Agents that have left use no quota, and cost nothing, in virtual time. */
import { describe, expect, test } from 'vitest';
import { timers } from '../../../discovery/gossip/gossip-index-io.ts';
import { findRefusedSkills } from '../../../node/maintenance/lifetime-limits.ts';
import type { MeshPeerInit } from '../../../node/runtime/mesh-peer.ts';
import { createSimMesh, type TestAgent } from '../../harness/sim-mesh.ts';

type Mesh = ReturnType<typeof createSimMesh>;

const recordCount = 60;
const lifetimeMs = 900_000;

function startWorker(mesh: Mesh, name: string, token?: string): TestAgent {
  const agent = mesh.join(0, name);
  const { link } = mesh.peers[0]!.local.get(agent.did)!;
  if (token !== undefined) {
    Object.assign(link!, { access: { name: token, hash: token, may: ['ask', 'join'] } });
  }
  for (let at = 0; at < recordCount; at++) {
    agent.send({ type: 'announce', capability: { capability: `step${at}`, text: 'Sorts parcels' } });
  }
  mesh.run(200);
  return agent;
}

function restart(mesh: Mesh, names: string, count: number, token?: string): void {
  for (let at = 0; at < count; at++) {
    const agent = startWorker(mesh, `${names}${at}`, token);
    expect(agent.of('error')).toEqual([]);
    agent.disconnect();
  }
}

function findWorkers(mesh: Mesh, seeker: TestAgent): readonly string[] {
  seeker.heard.length = 0;
  seeker.send({ type: 'query', request: 'q', what: 'agents', limit: 1_000 });
  mesh.run(100);
  const items = seeker.of('found')[0]!.items as { name: string; isOnline: boolean; capabilities: string[] }[];
  return items.filter((item) => item.isOnline && item.capabilities.length > 0).map(({ name }) => name);
}

const countRecords = ({ peers }: Mesh) =>
  peers.map((peer) => peer.capabilities.index.countOfNode(peers[0]!.self));

describe('records', () => {
  test('those of a few absent agents stay, so that mail finds their skills', () => {
    const mesh = createSimMesh(2);
    const agent = startWorker(mesh, 'laptop');
    agent.disconnect();
    restart(mesh, 'pod', 3);
    mesh.run(60_000);
    expect(mesh.peers[1]!.capabilities.capabilitiesOf(agent.did)).toHaveLength(recordCount);
  });

  test('after a sleep of a day, only those of connected agents return', () => {
    const mesh = createSimMesh(1);
    const agents = [mesh.join(0, 'awake', 'Sorts parcels'), mesh.join(0, 'gone', 'Sorts letters')];
    agents[1]!.disconnect();

    const peer = mesh.peers[0]!;
    peer.capabilities.step({
      type: 'timer-fired',
      timer: timers.expiry,
      atMs: peer.nowMs() + 25 * 3_600_000,
    });
    mesh.run(100);
    expect(agents.map(({ did }) => peer.capabilities.capabilitiesOf(did).length)).toEqual([1, 0]);
  });

  test('a token counts only its connected agents, and `doctor` names one that was refused', () => {
    const mesh = createSimMesh(1);
    restart(mesh, 'pod', 20, 'team');
    const agents = Array.from({ length: 17 }, (_, at) => startWorker(mesh, `live${at}`, 'team'));
    expect(agents.map((agent) => agent.of('error').length).join('')).toBe(`${'0'.repeat(16)}20`);
    expect(findRefusedSkills(mesh.peers[0]!)).toMatchObject([
      { level: 'fault', what: expect.stringMatching(/^live16 .* 20 of/) },
    ]);

    agents[16]!.disconnect();
    expect(findRefusedSkills(mesh.peers[0]!)).toEqual([]);
  });

  test('a node that has missed the retirement of records drops them after a partition, even with a fast clock', () => {
    const mesh = createSimMesh(3, 1, { skewsMs: [0, 0, 40_000] });
    const seeker = mesh.join(2, 'seeker');
    restart(mesh, 'early', 5);
    mesh.run(2_000);
    mesh.network.partition([[0, 1], [2]].map((group) => group.map((at) => mesh.peers[at]!.self)));
    restart(mesh, 'late', 55);
    mesh.run(15_000);
    expect(countRecords(mesh)[0]).toBeLessThanOrEqual(3_000);

    mesh.crash(0);
    mesh.restart(0);
    mesh.network.heal();
    startWorker(mesh, 'current');
    mesh.run(400_000);
    expect(new Set(countRecords(mesh)).size).toBe(1);
    expect(mesh.peers[2]!.capabilities.index.sizes().behindCount).toBe(0);
    expect(findWorkers(mesh, seeker)).toEqual(['current']);
  });
});

describe('dormant agents', () => {
  const init: Partial<MeshPeerInit> = { absentAgentsMax: 4, attachmentLifetimeMs: lifetimeMs };

  function visit(mesh: Mesh, count: number, names = 'job') {
    return Array.from({ length: count }, (_, at) => {
      const agent = mesh.join(0, `${names}${at}`);
      agent.disconnect();
      return agent;
    });
  }

  test('other nodes forget all but the latest, who still get mail after a renewal and a restart', () => {
    const mesh = createSimMesh(2, 1, {}, { 0: init });
    const visitors = visit(mesh, 20);
    mesh.run(200_000);
    mesh.crash(0);
    mesh.restart(0);
    mesh.run(1.5 * lifetimeMs);
    const located = visitors.filter(({ did }) => mesh.peers[1]!.nodeOf(did) !== undefined);
    expect(located).toEqual(visitors.slice(-4));
    expect([mesh.peers[0]!.local.list().length, mesh.peers[0]!.local.count]).toEqual([4, 20]);

    const [last] = located;
    mesh.join(1, 'sender').send({ type: 'question', to: last!.did, content: 'still there?' });
    mesh.run(1_000);
    expect(mesh.join(0, last!.name, undefined, { resume: last!.resume! }).messages()).toHaveLength(1);
  });

  test('one keeps its name and its waiting mail, and returns with its secret', () => {
    const mesh = createSimMesh(2, 1, {}, { 0: init });
    const sender = mesh.join(1, 'sender');
    const [first] = visit(mesh, 1, 'first');
    sender.send({ type: 'question', to: first!.did, content: 'early', ttlMs: lifetimeMs });
    mesh.run(1_000);
    visit(mesh, 10);
    mesh.run(300_000);
    mesh.crash(0);
    const peer = mesh.restart(0);
    expect(mesh.peers[1]!.nodeOf(first!.did)).toBeUndefined();
    expect(peer.local.attachHosted('first0', 'wrong')).toMatchObject({ refusal: { code: 'AMP-1205' } });

    const again = mesh.join(0, 'first0', undefined, { resume: first!.resume! });
    mesh.run(10_000);
    sender.send({ type: 'question', to: first!.did, content: 'late' });
    mesh.run(1_000);
    expect([again.did, ...again.messages().map(({ content }) => content)]).toEqual([
      first!.did,
      'early',
      'late',
    ]);
    expect(peer.local.count).toBe(11);
  });

  test('one that is forgotten frees its name', () => {
    const mesh = createSimMesh(1, 1, {}, { 0: init });
    const [first] = visit(mesh, 10);
    const { local, agents } = mesh.peers[0]!;
    agents.leaveElsewhere(local.listAll().find(({ did }) => did === first!.did)!);
    expect([local.get(first!.did), local.count]).toEqual([undefined, 9]);
    mesh.run(100);
    expect(mesh.join(0, first!.name).did).not.toBe(first!.did);
  });
});
