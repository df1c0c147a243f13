/**
 * The payer of a request is the person or token behind its first call. A node signs a pass in that name, and the pass
 * travels with all nested work until a serving node books an LLM call to it. It grants no access. Agents pass it on unread.
 */
import * as z from 'zod';

/** A node with this feature takes a pass in the field `payer` of a `call` or `decide`, and in `payers` of a `queue`. */
export const payerFeature = 'payers';
/** In the `ext` of a message that gives work: its pass. */
export const payerMark = 'amp/payer';
export const paidTypes: ReadonlySet<string> = new Set([
  'award',
  'ballot',
  'broadcast',
  'cfp',
  'handoff',
  'invite',
]);

/** How long the pass lasts at least for a message without a deadline, and at most for one lease of a stored task. */
export const openEndedMs = 3_600_000;

/** Long enough for a token's name in any script. It is also valid in an HTTP header. */
export const payerPassForm = z.string().regex(/^[!-~]{1,2048}$/);

export interface PayerTerms {
  /** A person, or `token:NAME`. Work without either has only the common budget. */
  readonly name?: string | undefined;
  /** The id of the outermost stored run. */
  readonly run?: string | undefined;
}

/** A request's pass. That of a stored task changes, because each renewal of its lease brings a new one. */
export interface Payer {
  readonly pass: string;
}

/** No person's name has a colon. */
export const tokenPayerPrefix = 'token:';

export function toPayer(pass: unknown): Payer | undefined {
  return typeof pass === 'string' && payerPassForm.safeParse(pass).success ? { pass } : undefined;
}

interface Message {
  readonly type: string;
  readonly ext?: Readonly<Record<string, unknown>> | undefined;
}

export const payerOfMessage = ({ ext }: Pick<Message, 'ext'>) => toPayer(ext?.[payerMark]);

/** A message that gives no work, or that has a pass, stays as it is. */
export function addPayer<Given extends Message>(message: Given, payer: Payer | undefined): Given {
  if (payer === undefined || !paidTypes.has(message.type)) return message;
  return { ...message, ext: { [payerMark]: payer.pass, ...message.ext } };
}
