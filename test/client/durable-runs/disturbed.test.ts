/** A generated handler does the same on one quiet replica as on three with suspensions, kills and an upgrade. */
import { expect, test, vi } from 'vitest';
import { recordedMethods } from '../../../client/define/agent/recorded-methods.ts';
import type { Self } from '../../../client.ts';
import { fieldsOf } from '../../../protocol/fields-of.ts';
import type { TestMesh } from '../../../testing/index.ts';
import { isLong, readFirstSeed } from '../../tiers.ts';
import { testMesh } from './disk.ts';
import { actions, defineHelper, generateProgram, runProgram } from './generated-handlers.ts';
import { openShop, type Scene } from './shop.ts';

const actionOf = (label: string) => label.split(' ')[0]!;

/** Counts effects, and for each action the replicas that were lost while it was in flight. */
function createObserver() {
  const effects = new Map<string, (string | undefined)[]>();
  const finished = new Set<string>();
  const interrupted = new Map<string, Set<Self>>();

  return {
    effects,
    countLosses: (label: string) => interrupted.get(actionOf(label))?.size ?? 0,
    effect(label: string, id?: string): string {
      effects.set(label, [...(effects.get(label) ?? []), id]);
      return label;
    },
    async track(self: Self, label: string, running: Promise<unknown>) {
      const action = actionOf(label);
      self.signal.addEventListener('abort', () => {
        if (!finished.has(action)) interrupted.set(action, new Set(interrupted.get(action)).add(self));
      });

      const result = await running;
      if (!self.signal.aborted) finished.add(action);
      return result;
    },
  };
}

function runSeed(seed: number, isDisturbed: boolean) {
  const observer = createObserver();
  const { effect } = observer;
  const program = generateProgram(seed);
  const scripts = {
    llm: ({ prompt }: { prompt: string }) => effect(prompt),
    onQuestion: ({ text }: { text: string }) => effect(text),
    sources: { grep: (request: object) => effect(String(fieldsOf(request).text)) },
  };

  return testMesh({ ...scripts, seed, nodes: isDisturbed ? 3 : 1 }, async (mesh) => {
    const attempts: Self[] = [];
    globalThis.fetch = async (given) => {
      const request = given as Request;
      return new Response(effect(await request.text(), request.headers.get('idempotency-key')!));
    };
    const scene: Scene = async (self) => {
      attempts.push(self);
      return JSON.stringify(await runProgram(isDisturbed ? self : withoutWaits(self), program, observer));
    };

    await mesh.startOn(0, defineHelper(effect));
    await mesh.user.graph.claim('It rains', { subject: 'weather' });
    const shop = await openShop(mesh, scene, seed % 2 === 0 ? 'warn' : 'strict');
    const id = await shop.submit();
    const crash = () =>
      shop.deployment.crash(
        shop.deployment.replicas.find(({ did }) => did === attempts.at(-1)?.did) ??
          shop.deployment.replicas[0]!,
      );

    if (isDisturbed) await Promise.all([approveAll(mesh), disturb(mesh, crash, () => shop.upgrade(scene))]);
    const { value, error } = JSON.parse(await shop.queue.result(id));
    await mesh.sleep(5_000);

    for (const { location, amount } of await mesh.user.traces.sense('#')) {
      for (let count = Math.round(amount); count > 0; count--) effect(location);
    }
    expect([error, (await shop.readHistory(id))!.warnings]).toEqual([undefined, []]);
    return { ...observer, value, attemptCount: attempts.length };
  });
}

/** The undisturbed run is the oracle, so a person approves everything before it could be suspended. */
function withoutWaits(self: Self): Self {
  const tool = (skill: never) => ({ execute: ({ text }: { text: string }) => self.call(skill, text) });
  return {
    ...self,
    tool: tool as never,
    approval: async () => ({ isApproved: true, option: undefined, reason: undefined }),
  };
}

/** Those of `graph`, `nested`, `tool` and twice `approval`. */
async function approveAll(mesh: TestMesh): Promise<void> {
  for (let count = 0; count < 5; count++) await mesh.answer('approve');
}

async function disturb(mesh: TestMesh, crash: () => Promise<void>, upgrade: () => Promise<void>) {
  const node = 1 + Math.floor(Math.random() * 2);
  const killHost = () => mesh.kill(node).then(() => mesh.restart(node));

  for (const fault of [crash, killHost, upgrade, crash]) {
    await mesh.sleep(Math.random() * 5_000);
    await fault();
  }
}

test('the generator has every recorded method of `self`', () => {
  const recorded = Object.entries(recordedMethods).flatMap(([name, how]) => (how === 'never' ? [] : name));
  expect(Object.keys(actions)).toEqual(expect.arrayContaining(recorded));
});

const seeds = Array.from({ length: isLong ? 40 : 2 }, (_, at) => readFirstSeed(1) + at);

test.each(seeds)('a disturbed run equals an undisturbed one (seed %i)', async (seed) => {
  vi.spyOn(console, 'warn').mockReturnValue();
  const quiet = await runSeed(seed, false);
  const disturbed = await runSeed(seed, true);
  expect([quiet.attemptCount, disturbed.attemptCount > 2]).toEqual([1, true]);

  expect(disturbed.value).toBe(quiet.value);
  expect([...disturbed.effects.keys()].sort()).toEqual([...quiet.effects.keys()].sort());
  for (const [label, ids] of disturbed.effects) {
    expect(new Set(ids).size, label).toBe(1);
    expect(ids.length, label).toBeLessThanOrEqual(1 + disturbed.countLosses(label));
  }
});
