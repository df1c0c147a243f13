/** Lets a node verify each signature once. Records repeat their signers' attachments, and a certificate its ballots. */
import { createHash } from 'node:crypto';
import { BoundedCache } from '../../protocol/collections/bounded-cache.ts';
import type { Keys } from '../../protocol/ports.ts';

/** Heuristic: the signatures of a few votes of the largest size, in about 0.5 MiB. */
const signaturesMax = 2_048;

export function rememberSignatures<Given extends Keys>(keys: Given): Given {
  const verdicts = new BoundedCache<string, boolean>(signaturesMax);

  const verify: Keys['verify'] = (did, bytes, signature) => {
    // The lengths keep the three parts apart.
    const digest = createHash('sha256')
      .update(`${did.length} ${signature.length} ${did}`)
      .update(signature)
      .update(bytes)
      .digest('base64');
    return verdicts.get(digest, () => keys.verify(did, bytes, signature));
  };
  return { ...keys, verify };
}
