/** A serve-only machine, or *server*, answers from its own sources and has no other permission. */
import * as z from 'zod';
import type { Refusal } from '../errors.ts';
import { labelPattern } from '../machines/index.ts';

/** The `machineOwner` of a server. It therefore also has the limits of a personal machine. */
export const serveOnlyOwner = 'serve.only';

/** The record of a server holds 32 words, and the first is its name. */
export const serverLabelsSchema = z
  .array(z.string().regex(labelPattern, 'must be a label such as gpu or role=db'))
  .max(31);

/** What an operator has allowed a server to say about itself. */
export interface ServerGrant {
  readonly name: string;
  readonly labels: readonly string[];
}

export const serveOnlyReason = 'a serve-only machine only answers from its own sources';

export const serveOnlyRefusal: Refusal = {
  code: 'AMP-1222',
  message: `This was refused, because ${serveOnlyReason}.`,
  path: '',
};

/** The refusal that a serve-only machine gives to its own agents. */
export const ownServeOnlyRefusal: Refusal = {
  ...serveOnlyRefusal,
  message: `This machine is serve-only, and ${serveOnlyReason}. Run this on another machine.`,
};
