/**
 * Applies erasures and expiry times. An erasure is an entry in the log of the commons, whatever the claim's space. So
 * it reaches every node, also after a time offline, and after the space has ended.
 */
import * as z from 'zod';
import type { Edit, EntryChange } from '../../../../crdt/index.ts';
import { eraseTexts } from '../../../../crdt/texts/index.ts';
import type { Did, SpaceId } from '../../../../protocol/brand.ts';
import { toHex, utf8 } from '../../../../protocol/bytes.ts';
import * as f from '../../../../protocol/message-fields.ts';
import { signingBytes } from '../../../../protocol/signing/canonical.ts';
import { checkSignature, signObject } from '../../../../protocol/signing/signing.ts';
import type { PeerCore } from '../../core/index.ts';
import type { TokenService } from '../../tokens/index.ts';
import type { GraphHost } from '../graph-host.ts';
import type { MemorySpace } from '../memory-space.ts';
import type { StoredTexts } from './stored-texts.ts';

const domain = 'amp/1/erasure';
/** The keys of erasures in the log of the commons begin with it. */
export const erasurePrefix = 'z/';
/** Texts that expire in one commit. */
const expiredAtOnce = 256;
/** A timer may stand still while its machine sleeps. */
const expiryCheckMs = 60_000;
/** An erasure may arrive before the record that makes its signer an operator, or an instance of the claim's agent. */
const undecided = { max: 10_000, retryMs: 10_000 };

/** An operator's erasure is signed by an operator node. The author's own needs only the signature of its frame. */
const erasureSchema = z.object({
  space: f.spaceId,
  entity: z.string().max(384),
  operator: z.object({ node: f.did, sig: z.string().max(86) }).optional(),
});
type Erasure = z.infer<typeof erasureSchema> & { readonly writer?: Did };

export interface ErasuresComponents {
  readonly core: PeerCore;
  readonly tokens: TokenService;
  readonly host?: GraphHost | undefined;
  readonly storedTexts: StoredTexts;
  readonly spaces: ReadonlyMap<SpaceId, MemorySpace>;
  readonly onErased: (space: SpaceId, entity: string) => void;
}

/** The edit of the commons that erases a claim. */
export function erasureEdit(
  { keys, self, mesh }: PeerCore,
  space: SpaceId,
  entity: string,
  isByOperator: boolean,
): Edit {
  const key = erasurePrefix + toHex(keys.hash(utf8(`${space}/${entity}`)).subarray(0, 16));
  if (!isByOperator) return { key, value: { space, entity } };

  const { sig } = signObject(keys, self, domain, { mesh, space, entity });
  return { key, value: { space, entity, operator: { node: self, sig } } };
}

export class Erasures {
  readonly #parts: ErasuresComponents;
  #undecided: Erasure[] = [];
  #expiryDueAtMs = Number.POSITIVE_INFINITY;

  constructor(parts: ErasuresComponents) {
    this.#parts = parts;
    parts.storedTexts.onExpiry = (atMs) => this.#expireAt(atMs);
  }

  /** Applies the erasures among changes of the commons. */
  apply(changes: readonly Pick<EntryChange, 'author' | 'key' | 'value'>[]): void {
    for (const { author, key, value } of changes) {
      const erasure = key.startsWith(erasurePrefix) ? erasureSchema.safeParse(value).data : undefined;
      if (
        erasure === undefined ||
        this.#parts.storedTexts.isErased(erasure.space as SpaceId, erasure.entity)
      ) {
        continue;
      }

      if (erasure.entity.startsWith(`${author}/`)) this.#erase(erasure);
      else if (this.#isSigned(erasure)) this.#eraseIfAllowed(erasure);
      else if (erasure.operator === undefined) this.#eraseIfAllowed({ ...erasure, writer: author });
      else this.#parts.core.countIgnored('memory', 'erasure-not-allowed');
    }
  }

  #isSigned({ space, entity, operator }: Erasure): boolean {
    const { keys, mesh } = this.#parts.core;
    const bytes = signingBytes(domain, { mesh, space, entity });
    return (
      operator !== undefined &&
      checkSignature(keys, { signer: operator.node as Did, bytes, sig: operator.sig })
    );
  }

  #eraseIfAllowed(erasure: Erasure): void {
    const { core, tokens } = this.#parts;
    const { operator, writer, entity } = erasure;
    const isAllowed = operator
      ? tokens.operators.has(operator.node)
      : core.instances.mayActFor(writer!, entity.split('/')[0]!);
    if (isAllowed) return this.#erase(erasure);
    if (this.#undecided.length >= undecided.max) return core.countIgnored('memory', 'erasure-not-allowed');

    this.#undecided.push(erasure);
    if (this.#undecided.length > 1) return;

    const dueAtMs = core.clock.nowMs() + undecided.retryMs;
    core.timers.apply('erasures', { type: 'set-timer', timer: 'undecided', dueAtMs }, () => {
      for (const erasure of this.#undecided.splice(0)) this.#eraseIfAllowed(erasure);
    });
  }

  #erase({ space, entity }: Erasure): void {
    const { core, storedTexts, onErased } = this.#parts;
    const id = space as SpaceId;
    storedTexts.markErased(id, entity);
    this.#removeFromView(id, entity);
    eraseTexts(storedTexts.rowsOf(id), entity, core.keys.hash);
    onErased(id, entity);
  }

  /** The view reads the text to find the claim's rivals, so this comes before the text is deleted. */
  #removeFromView(id: SpaceId, entity: string, seal?: string): void {
    const space = this.#parts.spaces.get(id);
    if (space === undefined) return this.#parts.host?.views.delete(id);

    if (seal === undefined || space.graph.view.nodes.get(entity)?.seal === seal) space.reopen([entity]);
    space.file?.scrubAfterCommit();
  }

  /** Erases the texts whose time has come, and sets the timer for the next. */
  expire(): void {
    const { core, storedTexts } = this.#parts;
    const next = storedTexts.listExpiries(expiredAtOnce);
    const due = next.filter(({ atMs }) => atMs <= core.clocks.graphTimeMs());
    this.#expiryDueAtMs = Number.POSITIVE_INFINITY;
    if (due.length === 0) return this.#expireAt(next[0]?.atMs ?? Number.POSITIVE_INFINITY);

    for (const { space, entity, seal } of due) {
      this.#removeFromView(space, entity, seal);
      storedTexts.rowsOf(space).delete(seal);
    }

    // The rows outlast the views' commits, so a crash in between only repeats the work.
    core.turn.afterCommit(() => {
      for (const expiry of due) storedTexts.dropExpiry(expiry);
      core.turn.afterCommit(() => this.#expireAt(core.clocks.graphTimeMs()));
    });
  }

  #expireAt(atMs: number): void {
    const { clock, clocks, timers } = this.#parts.core;
    const localMs = atMs + clocks.errorMs;
    if (localMs >= this.#expiryDueAtMs) return;

    this.#expiryDueAtMs = Math.min(localMs, clock.nowMs() + expiryCheckMs);
    timers.apply('erasures', { type: 'set-timer', timer: 'expiry', dueAtMs: this.#expiryDueAtMs }, () =>
      this.expire(),
    );
  }
}
