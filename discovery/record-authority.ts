/**
 * The context for checking a record's signer, which is the agent itself or the session key of an attachment included in
 * the record.
 */
import type { Did } from '../protocol/brand.ts';
import type { Keys } from '../protocol/ports.ts';
import { type Attachment, attachmentSignature, checkAttachment } from '../protocol/records.ts';
import { checkSignature } from '../protocol/signing/signing.ts';

export interface AuthorityContext {
  readonly mesh: string;
  readonly nowMs: number;
  readonly keys: Pick<Keys, 'verify'>;
  /** The longest lifetime of an attachment. @default limits.attachmentLifetimeMs */
  readonly attachmentMsMax?: number;
}

/** The fields of a record that identify its signer. */
export interface SignedBy {
  readonly agent: string;
  /** The node that the record names; an attachment to another node gives no right. Absent: any node. */
  readonly node?: string;
  readonly key?: string | undefined;
  readonly attachment?: Attachment | undefined;
}

/**
 * Returns the key that must have signed a record, or `undefined` if the named key has no authority. It needs only the
 * record itself, so any node can check it during the record's lifetime.
 */
export function findSigner(record: SignedBy, context: AuthorityContext): Did | undefined {
  if (record.key === undefined) return record.agent as Did;
  const { attachment } = record;
  if (attachment === undefined || !isFor(attachment, record)) return undefined;
  if (!checkAttachment(attachment, context.mesh, context.nowMs, context.attachmentMsMax).ok) return undefined;
  return checkSignature(context.keys as Keys, attachmentSignature(attachment))
    ? (record.key as Did)
    : undefined;
}

function isFor(attachment: Attachment, record: SignedBy): boolean {
  return (
    attachment.agent === record.agent &&
    attachment.sessionKey === record.key &&
    (record.node === undefined || attachment.node === record.node) &&
    attachment.scopes.includes('records')
  );
}
