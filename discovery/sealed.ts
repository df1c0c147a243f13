/** A record as it travels. */
import type { Sha256 } from '../protocol/brand.ts';

/** A record as it travels and is kept: what it says, its only byte form, and the SHA-256 of those bytes. */
export interface SealedBytes<Body> {
  readonly body: Body;
  readonly bytes: Uint8Array;
  readonly id: Sha256;
}
