/** Checks that the opening and the outcome of a vote fit a message, and that the count of a BFT vote fits a proposal. */
import { valueLengthMax } from '../../../protocol/consensus/index.ts';
import type { BallotCertificate, DecisionRecord } from '../../../protocol/decisions/index.ts';
import type { Refusal } from '../../../protocol/errors.ts';
import { checkJson, type JsonObject } from '../../../protocol/json.ts';
import { limits } from '../../../protocol/limits.ts';
import { fitsMessage } from '../../../protocol/long-content/index.ts';

/** A ballot without its choice, as JSON. */
const ballotLength = 360;
/** The outcome in a count, apart from the options. */
const outcomeLength = 200;

/**
 * Returns an error if the question is too long for this many voters. It names the length that would fit.
 * @param message the `ballot` message, which holds the question twice
 */
export function whyQuestionTooLong(
  message: object,
  { decision, rule }: { readonly decision: DecisionRecord; readonly rule: string },
): Refusal | undefined {
  const { question, options, voters } = decision;
  const overMessage = Math.ceil((JSON.stringify(message).length - limits.messageBytesMax) / 2);

  const shortest = Math.min(...options.map((option) => JSON.stringify(option).length));
  const countLength =
    JSON.stringify(decision).length + outcomeLength + voters.length * (ballotLength + shortest);
  const overCount = rule === 'byzantine' ? countLength - valueLengthMax : 0;

  const excess = Math.max(overMessage, overCount);
  if (excess <= 0) return undefined;

  const vote = `A ${rule === 'byzantine' ? 'BFT ' : ''}vote among ${voters.length} voters`;
  if (excess >= question.length) {
    return { code: 'AMP-1002', message: `${vote} needs \`options\` that are shorter.`, path: 'options' };
  }
  const limit = `at most ${question.length - excess} characters in this \`question\`, not ${question.length}`;
  return { code: 'AMP-1002', message: `${vote} has room for ${limit}.`, path: 'question' };
}

/** Whether the other members would read a proposal of this count. Long choices and opinions can prevent that. */
export function fitsProposal(count: BallotCertificate): boolean {
  return JSON.stringify(count).length <= valueLengthMax && checkJson(count as JsonObject, countSizes).ok;
}

/** A packet may have ten times this many keys and items. The rest is left for the certificates around the count. */
const countSizes = { stringLengthMax: limits.stringLengthMax, keyCountMax: limits.jsonKeyCountMax - 20 };

/** Leaves room for the envelope around a certificate. */
const postedBytesMax = limits.messageBytesMax - 8_192;

export function fitsEntry(certificate: object): boolean {
  const sizes = { stringLengthMax: limits.stringLengthMax, keyCountMax: limits.jsonKeyCountMax - 10 };
  return (
    fitsMessage(JSON.stringify(certificate), postedBytesMax) && checkJson(certificate as JsonObject, sizes).ok
  );
}
