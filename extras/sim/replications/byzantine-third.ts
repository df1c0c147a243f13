import { agreementModel } from '../../../sim/consensus/agreement-model.ts';
import { exactly, type Replication } from './replication.ts';

const sizes = [4, 7, 10, 13] as const;

/** Replicates the BFT bound: consensus fails once a third of the members is Byzantine. */
export const byzantineThird: Replication = {
  id: 'byzantine-third',
  title: 'Agreement holds with f Byzantine members among 3f + 1 members and breaks with f + 1',
  citation:
    'Pease, Shostak and Lamport 1980; Lamport, Shostak and Pease 1982; Dwork, Lynch and Stockmeyer 1988',
  mechanism:
    'the production consensus state machine runs in a virtual network; each Byzantine member either runs two copies with one key, ' +
    'one in each half of a temporary partition, or stays silent; disagreements and missing decisions are counted',
  inputs: { members: sizes.join(', '), malicious: 'f and f + 1', splitDelays: 100, timeoutDelays: 2000 },
  confirmed: 'The bound is a theorem. Many attacks are possible, and this project chose the ones used here.',
  seedCount: 12,
  figures: [
    {
      name: 'safeAndLiveWithin',
      about: 'share of runs with f Byzantine members in which all honest members decided on the same value',
      band: exactly(1),
      why: 'agreement is possible with 3f + 1 members, so a correct implementation must always reach it',
    },
    {
      name: 'safeAndLiveBeyond',
      about: 'share of runs with f + 1 Byzantine members that stayed both safe and live',
      band: exactly(0),
      why: 'agreement is impossible with fewer than 3f + 1 members, and these two attacks are known to prevent it',
    },
  ],
  measure(seed) {
    let within = 0;
    let beyond = 0;
    for (const members of sizes) {
      const f = (members - 1) / 3;
      if (isHeld(members, f, seed)) within++;
      if (isHeld(members, f + 1, seed)) beyond++;
    }
    return { safeAndLiveWithin: within / sizes.length, safeAndLiveBeyond: beyond / sizes.length };
  },
};

function isHeld(members: number, attackers: number, seed: number): boolean {
  const settings = { members, byzantineShare: attackers / members, splitDelays: 100, timeoutDelays: 2000 };
  const { metrics } = agreementModel.run(settings, seed);
  return metrics.safety === 1 && metrics.liveness === 1;
}
