import type { BidOffer, Cfp } from '../contract-net/bodies.ts';
import type { Draft } from '../messages.ts';
import { microsPerUnit, offerMark, workMark } from './work-messages.ts';

/** The longest duration that a message may state. */
const timeMsMax = 30 * 24 * 3_600_000;

export function writeCall(terms: Cfp): Draft {
  const { task, content, deadlineAt, skills, minConfidence, team } = terms;
  // `anySkills` tells plain workers that a bid may list some of the skills in `ext.skills`.
  const ext = { [workMark]: {}, ...(team !== undefined && { anySkills: true }) };
  return { type: 'cfp', task, content, deadlineAt, skills, minConfidence, terms, ext };
}

/** A bid has no `terms`, so that every requester answers it with a plain `award`. */
export function writeBid(task: string, { plan, skills, ...offer }: BidOffer): Draft {
  const { cost, confidence } = offer;
  return {
    type: 'bid',
    task,
    confidence,
    ...(plan !== undefined && { content: plan }),
    ...(cost.moneyMicros > 0 && { cost: cost.moneyMicros / microsPerUnit }),
    ...(cost.timeMs > 0 && { timeMs: Math.min(cost.timeMs, timeMsMax) }),
    ext: { skills, [offerMark]: { cost, quality: offer.quality } },
  };
}
