/** What a mesh learns beyond single outcomes, on the virtual shell: plays, late joiners, drift. */
import { describe, expect, test, vi } from 'vitest';
import { sealTeamRecord, type TeamRecordDraft, teamRecordBucket } from '../../../discovery/learning/index.ts';
import { createMessageId } from '../../../protocol/message-id.ts';
import type { Store } from '../../../protocol/ports.ts';
import { createSimMesh, type TestAgent } from '../../harness/sim-mesh.ts';

type Mesh = ReturnType<typeof createSimMesh>;
interface Known {
  agent: string;
  expectation: { mean: number; evidence: number };
  rankFactor: number;
  roles: { role: string }[];
}

let idCount = 0;
/** Ids differ by their time. */
function nextId(): string {
  idCount += 1;
  return createMessageId(1_700_000_000_000 + idCount, { bytes: (count) => new Uint8Array(count) });
}

const goal = 'find out why the API answers slowly';

/** One job from invitation to its end: each worker contributes to its own part, the asker reviews. */
function runJob(
  mesh: Mesh,
  asker: TestAgent,
  workers: readonly { agent: TestAgent; part: string; isGood: boolean }[],
  words = goal,
): void {
  const space = nextId();
  const requirements = workers.map(({ part }) => ({ id: part, text: `the ${part}` }));
  for (const { agent } of workers) {
    agent.heard.length = 0;
    asker.send({ type: 'invite', to: agent.did, space, goal: words });
  }
  mesh.run(300);
  for (const { agent } of workers) {
    agent.send({ type: 'accept', to: asker.did, space, invitation: agent.of('invite')[0]!.id });
  }
  mesh.run(300);
  asker.send({ type: 'broadcast', space, query: words, requirements });
  mesh.run(100);
  for (const { agent, part, isGood } of workers) {
    asker.heard.length = 0;
    agent.send({ type: 'proposal', space, content: `${part} of ${words}`, meets: [part] });
    mesh.run(200);
    const of = asker.of('proposal')[0]!.id;
    asker.send({ type: 'review', space, of, verdict: isGood ? 'accept' : 'change' });
    mesh.run(100);
  }
  asker.send({ type: 'dissolve', space, reason: 'done' });
  mesh.run(500);
}

function ask(
  mesh: Mesh,
  agent: TestAgent,
  text: string,
  candidates: readonly TestAgent[],
  skills: readonly string[] = [],
) {
  agent.heard.length = 0;
  const filter = { agents: candidates.map(({ did }) => did), skills };
  agent.send({ type: 'query', request: 'q', what: 'experience', text, filter });
  mesh.run(10);
  return agent.of('found')[0] as unknown as {
    items: Known[];
    explain: { kind?: string; pairs: { synergy: number }[]; form: { talk?: string } };
  };
}

function startMesh(nodeCount = 3) {
  const mesh = createSimMesh(nodeCount);
  const asker = mesh.join(0, 'asker');
  const good = mesh.join(1, 'good');
  const bad = mesh.join(2, 'bad');
  mesh.run(3_000);
  return { mesh, asker, good, bad };
}

describe('plays', () => {
  test('a closed job tells every node which agents did well at what', () => {
    const { mesh, asker, good, bad } = startMesh();
    for (let i = 0; i < 4; i += 1) {
      runJob(mesh, asker, [
        { agent: good, part: 'cause', isGood: true },
        { agent: bad, part: 'repair', isGood: false },
      ]);
    }
    const elsewhere = mesh.join(2, 'elsewhere');
    const similar = 'why does the API answer so slowly?';
    expect(ask(mesh, elsewhere, similar, [good]).explain.kind).toBeUndefined();
    for (const [reader, skills, kind] of [
      [asker, [], goal],
      [elsewhere, ['cause'], 'skills:'],
    ] as const) {
      const { items, explain } = ask(mesh, reader, similar, [good, bad, elsewhere], skills);
      expect(explain.kind).toBe(kind);
      const [first, second, stranger] = items.map((item) => item.expectation);
      expect(first!.evidence).toBeGreaterThan(3.9);
      expect(stranger!.evidence).toBe(0);
      // Half of each job was met, so the team's score is one half for both.
      expect([first!.mean, second!.mean].map((mean) => mean.toFixed(1))).toEqual(['0.5', '0.5']);
    }
    expect(ask(mesh, asker, 'bake a cake with cherries', [good]).explain.kind).toBeUndefined();
  });

  test('a node that joins later gets the history within seconds, and keeps it after a restart', () => {
    const { mesh, asker, good } = startMesh(4);
    mesh.network.partition([[0, 1, 2], [3]].map((group) => group.map((at) => mesh.peers[at]!.self)));
    for (let i = 0; i < 3; i += 1) runJob(mesh, asker, [{ agent: good, part: 'cause', isGood: true }]);
    expect(mesh.peers[3]!.learning.book.playCount).toBe(0);
    mesh.network.heal();
    mesh.run(5_000);
    expect(mesh.peers[3]!.learning.book.playCount).toBe(3);
    expect(mesh.peers[3]!.outcomes.book.outcomeCount).toBe(3);
    mesh.crash(3);
    mesh.restart(3);
    expect(mesh.peers[3]!.learning.book.playCount).toBe(3);
    expect(
      mesh.peers[3]!.learning.experience('', [good.did], { skills: ['cause'] }).agents[0]!.expectation.mean,
    ).toBeGreaterThan(0.7);
  });

  test('a start reads only the records that estimates use, and the others can still be rated and fetched', () => {
    const { mesh, asker, good } = startMesh();
    const peer = mesh.peers[0]!;
    const jobs = Array.from({ length: 1_200 }, nextId);
    for (const [at, coalition] of jobs.entries()) {
      const draft: TeamRecordDraft = {
        record: 'play',
        mesh: peer.local.get(asker.did)!.attachment.mesh,
        asker: asker.did,
        coalition,
        kind: 'question',
        talk: 'direct',
        proposals: 'shared',
        source: 'check',
        score: 1,
        cost: 0,
        members: [{ agent: good.did, skills: [], score: Number(at % 3 > 0) }],
        at: peer.nowMs() - jobs.length + at,
      };
      peer.learning.admitRecord(sealTeamRecord(draft, mesh.componentsOf(0).keys).bytes);
    }
    const before = peer.learning.trackRecordOf(good.did);
    peer.stop();
    mesh.crash(0);
    const disk = mesh.disks[0] as unknown as Store;
    const get = vi.spyOn(disk, 'get');
    const scan = vi.spyOn(disk, 'scan');
    const { learning, local } = mesh.restart(0);
    expect(get.mock.calls.filter(([bucket]) => bucket === teamRecordBucket)).toHaveLength(1_000);
    expect(scan.mock.calls.filter(([bucket, , , limit]) => bucket === teamRecordBucket && limit > 1)).toEqual(
      [],
    );
    expect(learning.trackRecordOf(good.did)).toEqual(before);

    learning.rated(local.get(asker.did)!, jobs[0]!, { score: 1 });
    expect(learning.trackRecordOf(good.did)!.sources).toEqual({ check: 999, rating: 1 });
    mesh.crash(2);
    mesh.run(10_000);
    expect([learning.book.playCount, mesh.peers[1]!.learning.book.playCount]).toEqual([1_200, 1_200]);
  });

  test('a node deletes the records that expired while it was stopped', () => {
    const { mesh, asker, good } = startMesh();
    runJob(mesh, asker, [{ agent: good, part: 'cause', isGood: true }]);
    const countRows = () => {
      mesh.crash(0);
      const store = mesh.disks[0]!.open();
      const counts = ['discovery/playbook', 'discovery/outcome'].map(
        (bucket) => store.scan(bucket, '', '', 9).length,
      );
      store.close();
      return counts;
    };
    expect(countRows()).toEqual([1, 1]);
    for (const at of [1, 2]) mesh.crash(at);
    mesh.run(31 * 24 * 3_600_000);
    mesh.restart(0);
    mesh.run(1_000);
    expect(countRows()).toEqual([0, 0]);
  });

  test('a history record that the requester did not sign, or about itself, is rejected and reported', () => {
    const { mesh, asker, good } = startMesh();
    runJob(mesh, asker, [{ agent: good, part: 'cause', isGood: true }]);
    mesh.crash(0);
    const [row] = mesh.disks[0]!.open().scan('discovery/playbook', '', '', 10);
    const text = new TextDecoder().decode(row!.value as Uint8Array);
    const forge = (from: string, to: string) =>
      mesh.peers[1]!.learning.admitRecord(new TextEncoder().encode(text.replace(from, to)));
    expect(text).toContain('"score":1');
    expect(forge('"score":1', '"score":0')).toMatchObject({ ok: false, refusal: { code: 'AMP-1101' } });
    expect(forge(good.did, asker.did)).toMatchObject({ ok: false, refusal: { code: 'AMP-1603' } });
    expect(forge('x', 'x')).toMatchObject({ ok: true });
  });

  test('an agent that always does the same work is recognised as a specialist', () => {
    const { mesh, asker, good, bad } = startMesh();
    for (let i = 0; i < 5; i += 1) {
      runJob(mesh, asker, [
        { agent: good, part: 'cause', isGood: true },
        { agent: bad, part: `part${i}`, isGood: true },
      ]);
    }
    const { items } = ask(mesh, asker, goal, [good, bad]);
    expect(items.map((item) => item.roles.map(({ role }) => role))).toEqual([['specialist'], []]);
  });
});

describe('drift', () => {
  test('an agent whose answers drift is notified, shown less and ranked last', () => {
    const mesh = createSimMesh(2);
    const asker = mesh.join(0, 'asker');
    const text = 'review pull requests of TypeScript services';
    const steady = mesh.join(1, 'steady', text);
    const drifting = mesh.join(1, 'drifting', text);
    mesh.run(3_000);
    const places = ['the parser', 'the router', 'the cache', 'the session store', 'the log writer'];
    const work = (agent: TestAgent, content: string) => {
      const task = nextId();
      asker.send({ type: 'award', to: agent.did, task, fencing: 1, content: text });
      mesh.run(100);
      agent.send({ type: 'result', to: asker.did, task, fencing: 1, content });
      mesh.run(100);
    };
    const review = (at: number) =>
      `The change to ${places[at % 5]} needs a test for case ${at}, and ${places[(at + 2) % 5]} leaks a handle.`;
    for (let at = 0; at < 40; at += 1) for (const agent of [steady, drifting]) work(agent, review(at));
    expect(mesh.peers[0]!.learning.rankFactorOf(drifting.did)).toBe(1);
    for (let at = 40; at < 65; at += 1) {
      work(steady, review(at));
      work(drifting, `Mix ${at} grams of flour with cherries and bake the cake until golden.`);
    }
    const { rankFactorOf } = mesh.peers[0]!.learning;
    expect([rankFactorOf(steady.did), rankFactorOf(drifting.did)]).toEqual([1, 0.2]);
    const concerns = drifting.messages().filter((message) => message.type === 'concern');
    expect(concerns.map((concern) => concern.severity)).toEqual(['should', 'must']);
    expect(steady.messages().filter((message) => message.type === 'concern')).toEqual([]);
    asker.heard.length = 0;
    asker.send({ type: 'query', request: 'q', what: 'discover', text: 'review TypeScript', filter: {} });
    mesh.run(10);
    const found = asker.of('found')[0] as unknown as { items: { hits: { agent: string }[] }[] };
    expect(found.items[0]!.hits.map(({ agent }) => agent)).toEqual([steady.did, drifting.did]);
  });
});
