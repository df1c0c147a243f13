/** A signed record that makes a node an operator of the mesh, or ends that role. An operator or the recovery key signs it. */
import * as z from 'zod';
import * as f from '../message-fields.ts';
import type { SignatureDomain } from '../signing/canonical.ts';

export const operatorRecordSchema = z.strictObject({
  record: z.literal('operator'),
  version: z.literal(1),
  mesh: f.name,
  node: f.did,
  isOperator: z.boolean(),
  at: f.unixMs,
  signer: f.did,
  sig: z.string().regex(/^[\w-]{86}$/),
});
export type OperatorRecord = z.infer<typeof operatorRecordSchema>;

export const operatorDomain = 'amp/1/operator' satisfies SignatureDomain;
