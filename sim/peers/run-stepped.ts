/** Runs a stepped model in the stepped mode, which has no clock and no network. */
import type { BehaviourProgram } from '../behaviour/index.ts';
import { forbidAmbient } from '../check/tripwire.ts';
import { RunDigest } from '../clock/digest.ts';
import type { RunResult } from '../scenario/model.ts';
import { type OnStep, OwnCode } from './own-code.ts';
import type { PeersScenario } from './peers-scenario.ts';

const networkNote =
  'The stepped mode has no network, so packet loss, `faults` and `churn` had no effect in it. Use `mode: light` for them.';

/** @throws AmpError AMP-1905 if the code used a real clock or random generator; AMP-1907 if it threw */
export function runStepped(
  scenario: PeersScenario,
  seed: number,
  program: BehaviourProgram,
  onStep?: OnStep,
): RunResult {
  return forbidAmbient(() => {
    const own = new OwnCode(scenario, seed, program, onStep);
    const { step, roster, random, space } = own.runSteps();
    // There are no events to hash. The state of the generator and the positions depend on all that happened.
    const digest = new RunDigest();
    digest.add(step, random.next(), random.next());
    if (space !== undefined) {
      for (const agent of roster.living) {
        digest.add(agent, 1_000 * space.xs[agent]!, 1_000 * space.ys[agent]!);
      }
    }
    const { network, faults = [], churn } = scenario;
    const result = own.complete(
      {
        metrics: { handedShare: 1 },
        digest: digest.toString(),
        eventCount: step * scenario.peers,
        ...((network.lossShare || faults.length > 0 || churn?.share) && { notes: [networkNote] }),
      },
      0,
    );
    own.release();
    return result;
  });
}
