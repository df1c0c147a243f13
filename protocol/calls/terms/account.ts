/** Where work reports its LLM calls. `protocol/models/thinking.ts` has the reports. */
import type { Did } from '../../brand.ts';

export interface AccountAddress {
  readonly requester: Did;
  readonly id: string;
  /** The account has a budget, or an outer account has. */
  readonly isLimited?: boolean | undefined;
  /**
   * The account has a budget that this work may outlive. An LLM call waits for it only while its durable run
   * may be moving.
   */
  readonly isAwaited?: boolean | undefined;
  /** The work serves a bid, an offer or a ballot. Its request can end without it, so an LLM call needs an open account. */
  readonly isOfReply?: boolean | undefined;
  /** Too many runs have been wasted, so a nested part that throws is not repeated. */
  readonly isLastTry?: boolean | undefined;
  /** The identity, or else the name, of the agents that answer for the account once its durable run has moved. */
  readonly heir?: string | undefined;
}

/** Ends the id of an account with a budget. A ballot and a broadcast carry nothing of their account but its id. */
const limitedIdEnd = '0b0d6e70';

/** Marks a new UUID as the id of an account with a budget. */
export const toLimitedId = <Id extends string>(id: Id) =>
  (id.slice(0, -limitedIdEnd.length) + limitedIdEnd) as Id;

/** The account that a ballot or a broadcast names. */
export const toAccountAddress = (requester: Did, id: string): AccountAddress => ({
  requester,
  id,
  isLimited: id.endsWith(limitedIdEnd),
});

/** Marks an account's address for a bid, an offer or a ballot. Their LLM calls start only while the account is open. */
export const toReplyAccount = (account: AccountAddress | undefined): AccountAddress | undefined =>
  account && { ...account, isOfReply: true };

/** Whether an LLM call waits while its account cannot be asked. */
export const needsAnswer = (account: AccountAddress | undefined): boolean =>
  account?.isLimited === true || account?.isOfReply === true;

/**
 * A call with a key may outlive its caller by days. It is billed while it can be, and goes on without the account.
 * @param isAwaited a durable run waits for the call
 */
export function outliveAccount(
  account: AccountAddress | undefined,
  isAwaited: boolean,
): AccountAddress | undefined {
  const lasting = account?.isOfReply ? { ...account, isOfReply: undefined } : account;
  if (!lasting?.isLimited && !lasting?.isAwaited) return lasting;
  return { ...lasting, isLimited: false, isAwaited: isAwaited && lasting.heir !== undefined };
}
