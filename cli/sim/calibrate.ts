/** `ampmesh sim calibrate`: real nodes beside the model, on the same links. */

import type { Command } from 'commander';
import { describeMachine } from '../../analysis/machine.ts';
import { AmpError } from '../../protocol/errors.ts';
import type { LivePlan } from '../../sim/live/live-plan.ts';
import { openScenario } from '../../sim/scenario/built-in.ts';
import { type GossipScenario, gossipModel, planGossip } from '../../sim/scenario/gossip-model.ts';
import { resolveScenario } from '../../sim/scenario/scenario-file.ts';
import type { Point } from '../../sim/scenario/sweep.ts';
import { exitCodes } from '../terminal/exit.ts';
import { json, note, print, progress } from '../terminal/screen.ts';

interface CalibrateFlags {
  readonly nodes?: string;
  readonly messages?: string;
  readonly decisions: string;
  readonly seed: string;
  readonly workers: string;
  readonly json?: boolean;
}

export function addCalibrate(sim: Command): void {
  sim
    .command('calibrate')
    .argument('[scenario]', 'a scenario that simulates gossipsub broadcasts', 'calibrate-gossip')
    .summary('compare a simulated run with the same run on real nodes')
    .addHelpText(
      'before',
      `Examples:
  ampmesh sim calibrate                                50 real nodes, then decisions among 4 and 7: about four minutes
  ampmesh sim calibrate --nodes 8 --messages 10 --decisions 0 --json
Run it on an idle machine: other load distorts the result.
`,
    )
    .option('--nodes <count>', 'number of real nodes to start (default: the number in the scenario)')
    .option('--messages <count>', 'number of messages to broadcast (default: the number in the scenario)')
    .option(
      '--decisions <count>',
      'number of decisions to make by BFT consensus in each test case. The test cases use groups of 4 and 7 voters. Give 0 to skip these tests',
      '10',
    )
    .option(
      '--seed <seed>',
      'random seed that determines the network topology, the links and which nodes publish messages',
      '1',
    )
    .option('--workers <count>', 'number of processes that host the nodes', '2')
    .option('--json', 'print JSON')
    .action(calibrate);
  // The built package is one file: a worker process is the command itself. See `sim/live/worker-calls.ts`.
  sim
    .command('live-worker', { hidden: true })
    .argument('<kind>')
    .action(async (kind: string) => (await import('../../sim/live/run-worker.ts')).runLiveWorker(kind));
}

async function calibrate(scenario: string, flags: CalibrateFlags): Promise<void> {
  const plan = planLive(scenario, {}, Number(flags.seed));
  const { formatCalibration, runCalibration } = await import('../../sim/calibrate/index.ts');
  const calibration = await untilInterrupted((signal) =>
    runCalibration(
      {
        ...plan,
        ...(flags.nodes === undefined ? {} : { peerCount: countOf(flags.nodes, '--nodes', 2) }),
        ...(flags.messages === undefined ? {} : { messageCount: countOf(flags.messages, '--messages', 2) }),
      },
      {
        workerCount: countOf(flags.workers, '--workers', 1),
        decisionCount: countOf(flags.decisions, '--decisions', 0),
        progress: noteProgress,
        signal,
      },
    ),
  );
  if (calibration === undefined) return;
  if (flags.json === true) print(json({ machine: describeMachine(), ...calibration }));
  else print(...formatCalibration(calibration));
  if (!calibration.goals.every(({ ok }) => ok)) process.exitCode = exitCodes.threshold;
}

/** A gossip scenario at one point. @throws AmpError AMP-1903 for another model. */
export function planLive(scenario: string, point: Point, seed: number): LivePlan {
  const file = openScenario(scenario, { isOverridden: true });
  if (file.model !== gossipModel) {
    throw new AmpError(
      'AMP-1903',
      `Live mode runs gossip scenarios; ${file.name} uses the model ${file.model.name}.`,
    );
  }
  return planGossip(resolveScenario(file, point) as GossipScenario, seed);
}

/** Run until done or until an interrupt, which lets go of the worker processes. */
export async function untilInterrupted<T>(work: (signal: AbortSignal) => Promise<T>): Promise<T | undefined> {
  const abort = new AbortController();
  const stop = () => abort.abort();
  process.once('SIGINT', stop).once('SIGTERM', stop);
  try {
    return await work(abort.signal);
  } catch (error) {
    if (!abort.signal.aborted) throw error;
    process.exitCode = exitCodes.interrupted;
    return undefined;
  } finally {
    process.off('SIGINT', stop).off('SIGTERM', stop);
  }
}

/** One line that is written over, where there is a terminal. */
export function noteProgress(words: string): void {
  if (process.stderr.isTTY) progress(words);
  else if (!/^(message|decision) /.test(words)) note(words);
}

function countOf(text: string, flag: string, least: number): number {
  const count = Number(text);
  if (!Number.isInteger(count) || count < least) {
    throw new AmpError('AMP-1502', `${flag} ${text} must be a whole number of at least ${least}.`);
  }
  return count;
}
