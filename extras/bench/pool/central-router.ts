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

const openCounts = [16, 24, 32, 48, 64, 96, 128, 192, 256];
const rampMs = 5_000;

/** Returns the tokens for each GPU and second of a router that knows every cache, and of one that knows only the loads. */
export function runBaselines(trial: Trial) {
  const central = findBestRun(trial, 1, openCounts);
  // With more dialogues, a run ends before their histories have grown, which would flatter it.
  const comparable = openCounts.filter((count) => count <= central.openPerServer);
  return { central: central.rates, leastLoaded: findBestRun(trial, 0, comparable).rates };
}

/** Tries ever more dialogues at once, until that stops helping. */
function findBestRun(trial: Trial, cacheWeight: number, counts: readonly number[]) {
  let best = { rates: [0, 0], openPerServer: 0 };

  for (const openPerServer of counts) {
    const rates = runCentrally(trial, { cacheWeight, openPerServer });
    if (findSteadyRate(rates) <= findSteadyRate(best.rates)) break;
    best = { rates, openPerServer };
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
    const loads = servers.map(({ engine: { load }, speed }) => (load.running + load.waiting + 1) / speed);
    const meanLoad = loads.reduce((sum, load) => sum + load) / serverCount;
    const costs = servers.map(
      ({ engine }, at) =>
        loads[at]! / meanLoad - (cacheWeight * engine.cache.countCached(blockKeys)) / blockKeys.length,
    );
    return servers[costs.indexOf(Math.min(...costs))]!.engine;
  }

  function converse(): void {
    const id = dialogueCount++;
    const { opening, turns } = planDialogue(trial, id);
    const sharedBlocks = Math.floor(job.opening / blockTokens);

    function takeTurn(earlierTokens: number): void {
      const turn = turns.shift()!;
      const inputTokens = earlierTokens + turn.asked;
      const tokens = inputTokens + turn.written;
      const blockKeys = Array.from(
        { length: tokens / blockTokens },
        (_, at) => hashPair(Number(at < sharedBlocks), at < sharedBlocks ? opening : id, at) >>> 2,
      );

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
