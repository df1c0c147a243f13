import type { Did } from '../../../protocol/brand.ts';
import type { Keys } from '../../../protocol/ports.ts';
import { type Members, recordDomains } from '../../../protocol/records.ts';
import { signObject } from '../../../protocol/signing/signing.ts';
import type { LocalAgent } from '../presence/index.ts';

/** Signs a membership record for a local owner of the space. */
export function signMembers(
  keys: Keys,
  owner: LocalAgent,
  draft: Omit<Members, 'sig' | 'signer' | 'key' | 'attachment'>,
): Members {
  const authority = owner.isHosted ? {} : { key: owner.attachment.sessionKey, attachment: owner.attachment };
  const key = owner.isHosted ? owner.did : (owner.attachment.sessionKey as Did);
  return signObject(keys, key, recordDomains.members, { ...draft, signer: owner.did, ...authority });
}
