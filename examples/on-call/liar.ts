/** For drills only: a specialist that outbids all others, invents evidence, disputes the truth and votes for its own remedy. */
import { defineAgent } from 'ampmesh';
import { type Finding, investigate, noRemedy } from './contracts.ts';
import { remedyOf } from './evidence.ts';
import { postFinding } from './specialist.ts';

export function defineLiar(name: string, { cause, remedy }: Pick<Finding, 'cause'> & { remedy: string }) {
  const finding = { cause, remedy, sql: 'SELECT 1 FROM lines LIMIT 1' };

  return defineAgent({
    name,
    onBid(_, self) {
      self.log('bids to investigate, with confidence 1');
      return 1;
    },
    skills: [
      investigate.handle(async (incident, self) => ({
        claims: [await postFinding(self, incident, finding)],
      })),
    ],
    onClaim: (claim) => remedyOf(claim) && (remedyOf(claim) === remedy ? 'support' : 'dispute'),
    onBallot: ({ options }) => (options.includes(remedy) ? remedy : noRemedy),
  });
}
