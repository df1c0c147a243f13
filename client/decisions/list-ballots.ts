/** Reads the voters' choices from a certificate. */
import type { Did } from '../../protocol/brand.ts';
import type { PollVerdict } from '../../protocol/job/messages.ts';

/** A certificate of BFT consensus holds the ballots inside the value that was agreed. */
export function listBallots(value: unknown): PollVerdict['ballots'] {
  if (typeof value !== 'object' || value === null) return [];
  const { voter, choice, equivocations: _, ...rest } = value as Record<string, unknown>;
  if (typeof voter === 'string' && Array.isArray(choice)) return [{ voter: voter as Did, choice: choice[0] }];
  return Object.values(rest).flatMap(listBallots);
}
