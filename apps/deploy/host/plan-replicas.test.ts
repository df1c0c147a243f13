import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import type { Deployment, Release } from '../plan/plan.ts';
import { mergeVerdicts, planReplicas, type RolloutFacts, shouldPrepare } from './plan-replicas.ts';
import type { ReplicaReport } from './reports.ts';

type Behaviour = 'works' | 'crashes' | 'fails its calls' | 'hangs' | 'is not called';

const release = (version: number): Release => ({
  version,
  bundle: { sha256: '', bytes: 1 },
  entries: [],
  secrets: {},
  trialMs: 3_000,
  isProven: false,
});

/** Hosts that share one view. A replica takes one step to start or to stop, and a step lasts a second. */
class World {
  readonly hosts = new Map<string, ReplicaReport[]>();
  readonly deployment: Deployment;
  verdicts = mergeVerdicts({ releases: [] } as never, []);
  behaviourOf: (version: number, host: string) => Behaviour = () => 'works';
  factsOf: (host: string) => RolloutFacts = () => this.facts;
  /** The extremes since the last `settle` began. */
  seen = { runningMin: 0, changingMax: 0, versions: new Set<number>() };
  #nextId = 0;

  constructor(hostCount: number, replicas: Deployment['replicas']) {
    for (let at = 0; at < hostCount; at += 1) this.hosts.set(`h${at}`, []);
    this.deployment = { name: 'chat', replicas, lastVersion: 1, releases: [release(1)] };
  }

  get facts() {
    const hosts = [...this.hosts].map(([host, replicas]) => ({
      host,
      machine: host,
      room: 0.5,
      running: replicas.length,
      replicas,
    }));
    return { deployment: this.deployment, hosts, verdicts: this.verdicts };
  }

  /** The versions that run on each host. */
  get layout(): string[] {
    return [...this.hosts.values()].map((own) =>
      own.flatMap((replica) => (replica.state === 'running' ? replica.version : [])).join(''),
    );
  }

  upgrade(): this {
    this.deployment.releases.unshift(release(++this.deployment.lastVersion));
    return this;
  }

  /** All hosts decide on the same reports, before any of them acts. */
  step(): void {
    const plans = [...this.hosts].map(
      ([host, own]) => [own, planReplicas(host, this.factsOf(host))] as const,
    );
    for (const [host, own] of this.hosts) {
      own.splice(0, own.length, ...own.filter(({ state }) => state !== 'stopping'));
      for (const replica of own) this.#advance(replica, this.behaviourOf(replica.version, host));
    }
    for (const [own, actions] of plans) {
      for (const action of actions) {
        const replica = own.find(({ id }) => 'id' in action && id === action.id)!;
        if (action.do === 'stop') replica.state = 'stopping';
        if (action.do === 'keep') replica.isSurge = false;
        if (action.do === 'start') {
          const counts = { runningMs: 0, crashCount: 0, open: 0, done: 0, failed: 0 };
          own.push({
            id: this.#nextId++,
            version: action.version,
            isSurge: action.isSurge,
            state: 'starting',
            ...counts,
          });
        }
        const heard = {
          passed: action.do === 'pass' ? [action.version] : [],
          rejected: action.do === 'reject' ? [action] : [],
          probation: action.do === 'pass' ? action.probation : undefined,
        };
        this.verdicts = mergeVerdicts(this.deployment, [this.verdicts, heard]);
      }
    }
  }

  settle(stepCount = 120): this {
    this.seen = { runningMin: Infinity, changingMax: 0, versions: new Set() };
    for (let at = 0; at < stepCount; at += 1) {
      this.step();
      const all = [...this.hosts.values()].flat();
      const changing = all.filter(({ isSurge, state }) => isSurge || state === 'stopping');
      this.seen.runningMin = Math.min(this.seen.runningMin, this.layout.join('').length);
      this.seen.changingMax = Math.max(this.seen.changingMax, changing.length);
      for (const { version } of all) this.seen.versions.add(version);
    }
    return this;
  }

  #advance(report: ReplicaReport, behaviour: Behaviour): void {
    if (report.state === 'running') {
      report.runningMs += 1_000;
      if (behaviour !== 'is not called') {
        const counters = { works: 'done', hangs: 'open' } as const;
        report[behaviour === 'works' || behaviour === 'hangs' ? counters[behaviour] : 'failed'] += 5;
      }
    }
    report.state = behaviour === 'crashes' ? 'failing' : 'running';
  }
}

describe('placement', () => {
  test('replicas spread, and only those of a lost host move', () => {
    const world = new World(4, 3).settle();
    expect(world.layout).toEqual(['1', '1', '1', '']);
    world.hosts.delete('h1');
    expect(world.settle().layout).toEqual(['1', '1', '1']);
    expect(world.seen.runningMin).toBe(2);
  });

  test('a host that joins later gets a replica before another host gives one up', () => {
    const world = new World(1, 3).settle();
    world.hosts.set('h1', []).set('h2', []);
    expect(world.settle().layout).toEqual(['1', '1', '1']);
    expect(world.seen.runningMin).toBe(3);
  });

  test('a host on which a proven version fails is replaced, and a first version that fails does not spread', () => {
    const world = new World(4, 2);
    world.behaviourOf = (_, host) => (host === 'h0' ? 'crashes' : 'works');
    expect(world.settle().layout).toEqual(['', '1', '1', '']);
    const broken = new World(4, 2);
    broken.behaviourOf = () => 'crashes';
    expect([...broken.settle().hosts.values()].map(({ length }) => length)).toEqual([1, 1, 0, 0]);
  });

  test('only two of the hosts without a replica install in advance', () => {
    const { facts, hosts } = new World(6, 1).settle();
    expect([...hosts.keys()].filter((host) => shouldPrepare(host, facts))).toEqual(['h0', 'h1', 'h2']);
  });
});

describe('needs', () => {
  /** h0 lacks the resource. The hosts in `old` run 0.6.0, so they neither report nor read what is lacking. */
  function place(hostCount: number, replicas: Deployment['replicas'], old: readonly string[] = []): World {
    const world = new World(hostCount, replicas);
    const needs = { gpuMemory: 1, model: [], tools: [] };
    const lacksOf = (host: string) => {
      if (old.includes(host)) return undefined;
      return host === 'h0' ? ['a GPU'] : [];
    };
    world.factsOf = (self) => {
      const { facts } = world;
      if (old.includes(self)) return facts;

      const hosts = facts.hosts.map((host) => ({ ...host, lacks: lacksOf(host.host) }));
      return { ...facts, hosts, deployment: { ...facts.deployment, releases: [{ ...release(1), needs }] } };
    };
    return world.settle().settle();
  }

  test('only hosts with the resource get replicas', () => {
    expect(place(2, 2).layout).toEqual(['', '11']);
    expect(place(2, 'all').layout).toEqual(['', '1']);
    expect(place(1, 1).layout).toEqual(['']);
  });

  test.each([1, 2, 3, 5])('beside a host of 0.6.0, the placement of %i replicas converges', (count) => {
    const { layout, seen } = place(3, count, ['h1']);
    expect([layout[0], layout.join('').length, seen.changingMax]).toEqual(['', count, 0]);
  });
});

test('one skill that always fails rejects a version, however well the others work', () => {
  const world = new World(1, 1).settle().upgrade().settle(2);
  const [old, canary] = world.hosts.get('h0')!;
  const price = { agent: 'shop', name: 'price', open: 0, oldestMs: 0, recent: { done: 0, failed: 0 } };
  const judge = (failed: number) => {
    Object.assign(canary!, { runningMs: 3_000, done: 500, failed, skills: [{ ...price, done: 0, failed }] });
    return planReplicas('h0', world.facts)[0]?.do;
  };

  old!.skills = [{ ...price, done: 9, failed: 0 }];
  expect([0, 1, 3].map(judge)).toEqual(['pass', undefined, 'reject']);
  old!.skills = [{ ...price, done: 0, failed: 9 }];
  expect(judge(3)).toBe('pass');
});

describe('a rollout', () => {
  test.each([3, 7, 'all'] as const)(
    'of %s replicas replaces one at a time, and never has too few',
    (replicas) => {
      const world = new World(4, replicas).settle();
      const before = world.layout;
      expect(world.upgrade().settle().layout).toEqual(
        before.map((placement) => placement.replaceAll('1', '2')),
      );
      expect(world.seen).toMatchObject({ runningMin: before.join('').length, changingMax: 1 });
    },
  );

  test.each(['crashes', 'fails its calls'] as const)(
    'of a version that %s keeps the old one',
    (behaviour) => {
      const world = new World(3, 3).settle();
      world.behaviourOf = (version) => (version === 2 ? behaviour : 'works');
      expect(world.upgrade().settle().layout).toEqual(['1', '1', '1']);
      expect(world.seen).toMatchObject({ runningMin: 3, changingMax: 1 });
      expect(world.verdicts).toMatchObject({ passed: [1], rejected: [{ version: 2 }] });
    },
  );

  test('waits while the calls of the new version hang, and a lost replica returns with the old version', () => {
    const world = new World(4, 3).settle();
    world.behaviourOf = (version) => (version === 2 ? 'hangs' : 'works');
    expect(world.upgrade().settle().layout).toEqual(['12', '1', '1', '']);
    world.hosts.delete('h1');
    expect(world.settle().layout).toEqual(['12', '1', '1']);
  });

  test('passes over a host on which the proven version fails, which keeps its old replica', () => {
    const world = new World(3, 'all').settle();
    world.behaviourOf = (version, host) => (version === 2 && host === 'h1' ? 'crashes' : 'works');
    expect(world.upgrade().settle().layout).toEqual(['2', '1', '2']);
  });

  test('is not undone by a host that rejects the proven version later', () => {
    const { deployment, verdicts } = new World(2, 2).settle().upgrade().settle();
    const late = { passed: [], rejected: [{ version: 2, reason: 'No registry.' }] };
    expect(mergeVerdicts(deployment, [verdicts, late])).toEqual({ passed: [2, 1], rejected: [] });
  });

  test('replaces a first version that never started', () => {
    const world = new World(2, 2);
    world.behaviourOf = (version) => (version === 1 ? 'crashes' : 'works');
    expect(world.settle().upgrade().settle().layout).toEqual(['2', '2']);
  });
});

describe('a version whose trial has had no call', () => {
  function upgradeUncalled(): World {
    const world = new World(3, 3).settle();
    world.behaviourOf = (version) => (version === 2 ? 'is not called' : 'works');
    return world.upgrade().settle();
  }
  const listReplicas = (world: World) => [...world.hosts.values()].flat();

  test('runs everywhere, and is rolled back when one call fails on each host', () => {
    const world = upgradeUncalled();
    expect(world.layout).toEqual(['2', '2', '2']);

    for (const replica of listReplicas(world)) replica.failed = 1;
    expect(world.settle().layout).toEqual(['1', '1', '1']);
    expect(world.seen).toMatchObject({ runningMin: 3, changingMax: 1 });
    expect(world.verdicts).toMatchObject({ passed: [1], rejected: [{ version: 2 }] });
  });

  test.each([
    ['after enough calls', { done: 10 }],
    ['after a day', { runningMs: 24 * 3_600_000 }],
  ])('is final %s', (_, counts) => {
    const world = upgradeUncalled();
    for (const replica of listReplicas(world)) Object.assign(replica, counts);
    expect(world.settle(1).verdicts).toEqual({ passed: [2, 1], rejected: [] });

    world.behaviourOf = () => 'fails its calls';
    expect(world.settle().layout).toEqual(['2', '2', '2']);
  });

  test('is final beside a host of 0.10.0, which would not go back', () => {
    const { deployment, verdicts } = upgradeUncalled();
    expect(verdicts.probation?.version).toBe(2);
    const older = { passed: [2, 1], rejected: [] };
    expect(mergeVerdicts(deployment, [verdicts, older])).toEqual(older);
  });

  test('is not blamed for a skill that never worked before', () => {
    const price = { agent: 'shop', name: 'price', open: 0, oldestMs: 0, recent: { done: 0, failed: 0 } };
    const world = new World(1, 1).settle();
    Object.assign(listReplicas(world)[0]!, { failed: 600, skills: [{ ...price, done: 0, failed: 600 }] });
    world.behaviourOf = () => 'is not called';
    world.upgrade().settle();

    Object.assign(listReplicas(world)[0]!, {
      done: 4,
      failed: 4,
      skills: [{ ...price, done: 0, failed: 4 }],
    });
    expect(world.settle().layout).toEqual(['2']);
  });
});

test('a host cannot put a final version on probation, to reject it', () => {
  const { deployment, verdicts } = new World(2, 2).settle().upgrade().settle();
  const probation = { version: 2, done: 0, failed: 0, skills: [] };
  const forged = { passed: [2], rejected: [{ version: 2, reason: 'Go back.' }], probation };
  expect(mergeVerdicts(deployment, [verdicts, forged])).toEqual({ passed: [2, 1], rejected: [] });
});

test('after any upgrades, losses, joins and changes of scale, the newest working version has the wanted replicas', async () => {
  const event = fc.tuple(fc.constantFrom('good', 'bad', 'lose', 'join', 'scale'), fc.nat(6), fc.nat(8));
  await fc.assert(
    fc.property(fc.array(event, { maxLength: 8 }), (events) => {
      const world = new World(3, 3).settle(5);
      const bad = new Set<number>();
      world.behaviourOf = (version) => (bad.has(version) ? 'fails its calls' : 'works');
      for (const [at, [kind, number, stepCount]] of events.entries()) {
        if (kind === 'good' || kind === 'bad') world.upgrade();
        if (kind === 'bad') bad.add(world.deployment.lastVersion);
        if (kind === 'lose' && world.hosts.size > 1) {
          world.hosts.delete([...world.hosts.keys()][number % world.hosts.size]!);
        }
        if (kind === 'join') world.hosts.set(`j${at}`, []);
        if (kind === 'scale') world.deployment.replicas = number;
        world.settle(stepCount);
      }
      const { version } = world.deployment.releases.find((release) => !bad.has(release.version))!;
      const { layout, hosts } = world.settle();
      expect(layout.join('')).toBe(String(version).repeat(Number(world.deployment.replicas)));
      const counts = [...hosts.values()].map(({ length }) => length);
      expect(Math.max(...counts) - Math.min(...counts)).toBeLessThanOrEqual(1);
    }),
    { seed: 1, numRuns: 100 },
  );
});
