/**
 * The field `terms` of a call, a part, a task or a stored call. Only this module reads and writes it, as
 * `python/ampmesh/protocol/terms.py` does in Python. The payer's pass has a field of its own, because nodes sign it.
 */

import * as z from 'zod';
import type { Did } from '../../brand.ts';
import * as f from '../../message-fields.ts';
import { keptTermsForm } from '../kept-calls.ts';
import { chainForm, formatChain, parseChain } from './chain.ts';
import { userForm } from './origin.ts';
import type { Payer } from './payer.ts';
import type { RequestTerms } from './request-terms.ts';
import { readTextTerms, removeTextTerms, type TermsSender, writeTextTerms } from './text-terms.ts';

/** A node with this feature takes the field `terms` in a `call`. */
export const termsFeature = 'terms';
/** Among a skill's guarantees: its agent reads `terms`, and needs no text form. */
export const termsGuarantee = 'amp/terms';

const did = f.did as unknown as z.ZodType<Did, string>;
const flag = z.boolean().optional();
const shortText = z.string().max(128);

export const termsSchema = z.object({
  /** The end of the writer's DID. An agent without a library may pass the field on unread, to the wrong request. */
  by: shortText,
  account: z
    .object({
      requester: did,
      id: shortText,
      isLimited: flag,
      isAwaited: flag,
      isOfReply: flag,
      isLastTry: flag,
      heir: shortText.optional(),
    })
    .optional(),
  user: z.object({ user: userForm, signer: did, expiresAt: f.unixMs, sig: shortText }).optional(),
  listener: z
    .object({
      id: shortText,
      did,
      takesEvents: z.boolean(),
      takesQuestions: z.boolean(),
      takesApprovals: flag,
      isLasting: z.boolean(),
      readsStored: z.boolean(),
      run: shortText.optional(),
      call: shortText.optional(),
    })
    .optional(),
  lostAt: shortText.optional(),
  chain: z.string().regex(chainForm).optional(),
  consent: flag,
  requestId: shortText.optional(),
  kept: keptTermsForm.optional(),
});

export type TermsField = z.infer<typeof termsSchema>;

/** The fields of a frame, a message or a stored call that hold its terms. */
export interface CarriedTerms {
  readonly terms?: TermsField | undefined;
  readonly tracestate?: string | undefined;
}

/** The same fields, for the schema of a message. An invalid field counts as absent. */
export const carriedTermsShape = {
  terms: termsSchema.optional().catch(undefined),
  tracestate: z.string().optional().catch(undefined),
};

/** `typed` is for a receiver that is known to read `terms`, and `text` for a node that would refuse the field. */
export type TermsForm = 'typed' | 'text' | 'both';

const markOf = (did: string) => did.slice(-8);

/** Reads the terms of a request from an untrusted sender. Invalid ones count as absent. */
export function readTerms(
  carried: { readonly terms?: unknown; readonly tracestate?: unknown },
  sender: TermsSender,
  payer?: Payer,
): RequestTerms {
  const tracestate = removeTextTerms(carried.tracestate);
  const field = carried.terms === undefined ? undefined : termsSchema.safeParse(carried.terms).data;
  if (field?.by !== markOf(sender.from)) {
    return { ...readTextTerms(carried.tracestate, sender), payer, tracestate };
  }

  const { account, user: pass, listener, lostAt, consent, requestId, kept } = field;
  const origin = (pass ?? listener ?? lostAt) === undefined ? undefined : { pass, listener, lostAt };
  return { account, payer, origin, chain: parseChain(field.chain), consent, requestId, kept, tracestate };
}

/** Returns the fields that carry the terms, apart from the payer. Fields without content are absent. */
export function writeTerms(
  terms: RequestTerms | undefined,
  sender: string,
  form: TermsForm = 'both',
): CarriedTerms {
  const { account, origin, chain, consent, requestId, kept, tracestate } = terms ?? {};
  const stated = {
    account,
    user: origin?.pass,
    listener: origin?.listener,
    lostAt: origin?.lostAt?.slice(0, 64).toWellFormed(),
    chain: chain && formatChain(chain),
    consent: consent || undefined,
    requestId,
    kept,
  };
  if (terms === undefined || Object.values(stated).every((value) => value === undefined)) {
    return tracestate === undefined ? {} : { tracestate };
  }

  const state = form === 'typed' ? tracestate : writeTextTerms(terms, sender);
  return {
    ...(form !== 'text' && { terms: JSON.parse(JSON.stringify({ by: markOf(sender), ...stated })) }),
    ...(state !== undefined && { tracestate: state }),
  };
}
