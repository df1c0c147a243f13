/**
 * The log in a work store, under seeded faults: crashes, lost disks, lost requests and replies, compaction and
 * migration. The store is an in-memory model of the port; `nats.system.test.ts` checks the real one against the port.
 */
import { expect, test } from 'vitest';
import type { NodeId } from '../../../protocol/brand.ts';
import {
  type KeeperInput,
  KeeperMachine,
  keeperTickMs,
  type LeaderRows,
  type StoredEntry,
  type WorkStore,
  writeEntry,
} from '../../../protocol/raft/index.ts';
import { RandomStream } from '../../../sim/clock/random.ts';
import { createSimDisk } from '../../../sim/shell/sim-store.ts';
import { isLong, readFirstSeed } from '../../tiers.ts';

type Input = KeeperInput extends infer One ? (One extends unknown ? Omit<One, 'atMs'> : never) : never;
const ids = ['a', 'b', 'c'] as NodeId[];

function createService({ rows }: { readonly rows: LeaderRows }) {
  const none = () => undefined;
  return {
    rows,
    load: () => true,
    hear: none,
    tick: none,
    forgetNode: none,
    adopt: () => true,
    beforeSeal: none,
    endTurn: none,
  };
}

function createModelStore(isConditional: boolean) {
  const model = { entries: [] as StoredEntry[], lastIndex: 0, trimCount: 0 };
  const status = () => ({
    firstIndex: model.entries[0]?.index ?? 0,
    lastIndex: model.lastIndex,
    replicaCount: 1,
    offlineCount: 0,
    bytes: model.entries.reduce((sum, { entry }) => sum + entry.length + 200, 0),
    bytesMax: Number.POSITIVE_INFINITY,
    entryBytesMax: 150,
  });
  function appendOne(stored: StoredEntry): boolean {
    if (stored.index !== model.lastIndex + 1) {
      return (
        !isConditional || model.entries.some((entry) => JSON.stringify(entry) === JSON.stringify(stored))
      );
    }
    model.lastIndex += 1;
    return model.entries.push(stored) > 0;
  }
  const store: WorkStore = {
    peek: async () => ({ ...status(), last: model.entries.at(-1) }),
    read: async (from) => ({
      ...status(),
      entries: model.entries.filter(({ index }) => index >= from).slice(0, 16),
    }),
    async append(stored, { count, head } = { count: 0, head: stored.head }) {
      const padding = { head, entry: writeEntry(head.previousTerm, []), isPadding: true } as const;
      for (let index = stored.index - count; index < stored.index; index++) {
        if (!appendOne({ ...padding, index })) return false;
      }
      return appendOne(stored);
    },
    reserve: async () => status(),
    async trim(first) {
      if (model.entries[0]!.index < first) model.trimCount += 1;
      model.entries = model.entries.filter(({ index }) => index >= first);
    },
    putFile: async () => true,
    getFile: async () => true,
    dropFiles: async () => undefined,
    openLog: () => expect.unreachable(),
  };
  return { model, store };
}

/** Each write increments one of a few counters. Returns the counters that lost or repeated a confirmed value. */
async function runSeed(seed: number, { isConditional = true } = {}) {
  const random = RandomStream.fromSeed(seed);
  const { model, store } = createModelStore(isConditional);
  const confirmed = new Map<string, number>();
  const broken = new Set<string>();
  const counts = { writes: 0, migrations: 0, wipes: 0 };
  const nodes = ids.map((self) => ({
    self,
    disk: createSimDisk().open(),
    offlineUntil: 0,
    machine: undefined as unknown as KeeperMachine<ReturnType<typeof createService>>,
  }));
  type Node = (typeof nodes)[number];
  let atMs = 1_000_000;
  let isCalm = false;
  const pending: (() => unknown)[] = [];

  function start(node: Node): void {
    const peers = () => ids.filter((id) => id !== node.self);
    const init = {
      self: node.self,
      name: node.self,
      sinceMs: atMs,
      trusted: [],
      isNeverKeeper: false,
      peers,
    };
    node.machine = new KeeperMachine(node.disk, {
      ...init,
      createService,
      isRemoved: () => false,
      hasWorkStore: true,
      foldedLengthMax: 4_000,
    });
  }

  function step(node: Node, input: Input): void {
    const { machine } = node;
    const effects = [
      ...machine.step({ ...input, atMs } as KeeperInput),
      ...machine.step({ type: 'turn-ended', atMs }),
    ];
    node.disk.commit(effects.filter((effect) => effect.type === 'persist'));
    for (const effect of effects) {
      if (effect.type === 'send') {
        pending.push(() =>
          step(nodes[ids.indexOf(effect.to)]!, { ...effect, type: 'packet-received', from: node.self }),
        );
      } else if (effect.type === 'call-store') {
        pending.push(async () => {
          const apply = await effect.run(unreliable(node));
          pending.push(() => node.machine === machine && step(node, { type: 'store-answered', apply }));
        });
      }
    }
  }

  function unreliable(node: Node): WorkStore {
    const fail = () => {
      if (!isCalm && (atMs < node.offlineUntil || random.below(30) === 0)) throw new Error('lost');
    };
    return new Proxy(store, {
      get:
        (_, name: 'peek') =>
        async (...args: []) => {
          fail();
          return store[name](...args).finally(fail);
        },
    });
  }

  function write(rows: LeaderRows, key: string): void {
    const value = (rows.get<number>(key) ?? 0) + 1;
    rows.set(key, value);
    rows.whenCommitted(() => {
      if (value <= (confirmed.get(key) ?? 0)) broken.add(key);
      confirmed.set(key, value);
      counts.writes += 1;
    });
  }

  function injectFault(node: Node): void {
    const dice = random.below(150);
    const { group } = node.machine;
    if (dice === 0) node.offlineUntil = atMs + 10_000;
    if (dice === 1) step(node, { type: 'peer-down', node: ids[random.below(3)]! });
    // A disk may be lost only while the store has everything.
    const isInStore = nodes.every(({ machine }) => machine.group?.external && !machine.group.isMigrating);
    if (dice === 2 && isInStore && ++counts.wipes) node.disk = createSimDisk().open();
    if (dice === 2 || dice === 3) start(node);
    if (dice === 4 && node.machine.service !== undefined && ++counts.migrations) {
      const word = { kind: 'migrate', to: group!.external ? 'raft' : 'nats' } as const;
      step(node, { type: 'packet-received', from: node.self, word, lines: [] });
    }
  }

  nodes.forEach(start);
  for (let tick = 0; tick < 700; tick++, atMs += keeperTickMs) {
    isCalm = tick >= 550;
    for (const node of nodes) {
      if (!isCalm) injectFault(node);
      const rows = node.machine.service?.rows;
      if (rows !== undefined && !isCalm) write(rows, `k/${random.below(40)}`);
      step(node, { type: 'ticked', chance: random.below(1_000) / 1_000, isWanted: true });
    }
    for (let round = 0; round < 4; round++) {
      for (const run of pending.splice(0)) await (random.below(5) === 0 ? pending.push(run) : run());
    }
  }
  const leaders = nodes.filter(({ machine }) => machine.service !== undefined);
  if (leaders.length !== 1) broken.add(`${leaders.length} leaders`);
  for (const { machine } of nodes) {
    for (const [key, value] of confirmed) if (!(Number(machine.disk.getRow(key)) >= value)) broken.add(key);
  }
  return { seed, broken: [...broken], ...counts, trims: model.trimCount };
}

test('no confirmed write is lost or repeated, and one node leads in the end', async () => {
  const runs = [];
  for (let at = 0; at < (isLong ? 2_000 : 15); at++) runs.push(await runSeed(readFirstSeed(1) + at));
  expect(runs.filter(({ broken }) => broken.length > 0)).toEqual([]);
  for (const name of ['writes', 'migrations', 'wipes', 'trims'] as const) {
    const total = runs.reduce((sum, run) => sum + run[name], 0);
    if (isLong) console.log(name, total);
    expect(total).toBeGreaterThan(0);
  }
});

test('the check finds a store that confirms a deposed leader', async () => {
  let isFound = false;
  for (let seed = 1; seed <= 20 && !isFound; seed++) {
    isFound = (await runSeed(seed, { isConditional: false })).broken.length > 0;
  }
  expect(isFound).toBe(true);
});
