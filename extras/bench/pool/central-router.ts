/** The baselines: one router in front of all GPUs, with a fixed number of dialogues, and messages that take no time. */
import { hashPair } from '../../../sim/clock/random.ts';
import { EventScheduler } from '../../../sim/clock/scheduler.ts';
import { ticksPerMs } from '../../../sim/clock/ticks.ts';
import { Engine } from '../../../sim/model-servers/engine.ts';
import { blockTokens } from '../../../sim/model-servers/prefix-cache.ts';
import { describeGpu, findSteadyRate, planDialogue, type Trial } from './jobs.ts';

/** `cacheWeight` is what reading the whole prompt again is worth, in mean loads. With 0, the least loaded server wins. */
interface Policy {
  readonly cacheWeight: number;
  readonly openPerServer: number;
}

interface Run extends Policy {
  readonly rates: readonly number[];
}

const openCounts = [
  16, 20, 24, 28, 32, 36, 40, 44, 48, 56, 64, 72, 80, 96, 112, 128, 144, 160, 176, 192, 224, 256,
];
const rampMs = 5_000;
/** A larger pool gets the concurrency that is best for this one. */
const searchedServersMax = 16;

/** Returns the tokens for each GPU and second of a router that knows every cache, and of one that knows only the loads. */
export function runBaselines(trial: Trial, likelyOpenCount: number) {
  const searched = { ...trial, serverCount: Math.min(searchedServersMax, trial.serverCount) };
  const central = findBestRun(searched, 1, openCounts, likelyOpenCount);
  // With more dialogues, a run ends before their histories have grown, which would flatter it.
  const comparable = openCounts.filter((count) => count <= central.openPerServer);
  const leastLoaded = findBestRun(
    searched,
    0,
    comparable.toReversed().filter((_, at) => at % 3 === 0),
  );

  const scale = (run: Run) =>
    searched.serverCount === trial.serverCount ? run.rates : runCentrally(trial, run);
  return { central: scale(central), leastLoaded: scale(leastLoaded), openPerServer: central.openPerServer };
}

/** Tries the neighbours of `firstCount` in both directions, until that stops helping. */
function findBestRun(
  trial: Trial,
  cacheWeight: number,
  counts: readonly number[],
  firstCount = counts[0]!,
): Run {
  function run(openPerServer: number): Run {
    const policy = { cacheWeight, openPerServer };
    return { ...policy, rates: runCentrally(trial, policy) };
  }
  const firstAt = counts.indexOf(firstCount);
  let best = run(firstCount);

  for (const neighbours of [counts.slice(firstAt + 1), counts.slice(0, firstAt).reverse()]) {
    for (const count of neighbours) {
      const next = run(count);
      if (findSteadyRate(next.rates) <= findSteadyRate(best.rates)) break;
      best = next;
    }
    if (best.openPerServer !== firstCount) break;
  }
  return best;
}

function runCentrally(trial: Trial, { cacheWeight, openPerServer }: Policy): number[] {
  const { job, serverCount, seconds } = trial;
  const { setTimer, runUntil } = createClock();
  const servers = Array.from({ length: serverCount }, (_, at) => {
    const gpu = describeGpu(trial, at);
    return { engine: new Engine(gpu, setTimer), speed: gpu.tokensPerSecond };
  });
  let dialogueCount = 0;
  let written = 0;

  function choose(blockKeys: readonly number[]): Engine {
    const loadOf = ({ engine: { load }, speed }: (typeof servers)[number]) =>
      (load.running + load.waiting + 1) / speed;
    const meanLoad = servers.reduce((sum, server) => sum + loadOf(server), 0) / serverCount;
    let best = { engine: servers[0]!.engine, cost: Infinity };

    for (const server of servers) {
      const loadCost = loadOf(server) / meanLoad;
      if (loadCost - cacheWeight >= best.cost) continue;

      const cost = loadCost - (cacheWeight * server.engine.cache.countCached(blockKeys)) / blockKeys.length;
      if (cost < best.cost) best = { engine: server.engine, cost };
    }
    return best.engine;
  }

  function converse(): void {
    const id = dialogueCount++;
    const { opening, turns } = planDialogue(trial, id);
    const sharedBlocks = Math.floor(job.opening / blockTokens);
    const blockKeys: number[] = [];

    function takeTurn(earlierTokens: number): void {
      const turn = turns.shift()!;
      const inputTokens = earlierTokens + turn.asked;
      const tokens = inputTokens + turn.written;
      for (let at = blockKeys.length; at < Math.floor(tokens / blockTokens); at++) {
        blockKeys.push(hashPair(Number(at < sharedBlocks), at < sharedBlocks ? opening : id, at) >>> 2);
      }

      function onEnd(): void {
        written += turn.written;
        setTimer(turns[0]?.pauseMs ?? 0, turns.length > 0 ? () => takeTurn(tokens) : converse);
      }
      choose(blockKeys).add({
        blockKeys,
        inputTokens,
        outputTokens: turn.written,
        onProgress: undefined,
        onEnd,
      });
    }
    takeTurn(job.opening);
  }

  const openCount = openPerServer * serverCount;
  for (let at = 0; at < openCount; at++) setTimer((rampMs * at) / openCount, converse);

  return Array.from({ length: seconds }, (_, second) => {
    written = 0;
    runUntil(1_000 * (second + 1));
    return written / serverCount;
  });
}

function createClock() {
  const scheduler = new EventScheduler();
  const callbacks = new Map<number, () => void>();
  let timerCount = 0;

  return {
    setTimer(delayMs: number, callback: () => void) {
      const id = timerCount++;
      callbacks.set(id, callback);
      scheduler.schedule(scheduler.nowTick + Math.round(delayMs * ticksPerMs), id, 0);
      return () => void callbacks.delete(id);
    },
    runUntil: (ms: number) =>
      scheduler.run(ms * ticksPerMs, (id) => {
        callbacks.get(id)?.();
        callbacks.delete(id);
      }),
  };
}
