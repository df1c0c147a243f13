/** Signs and verifies the passes of payers. A person's own key may name that person, and a trusted machine anybody. */
import type { Did } from '../../../protocol/brand.ts';
import { toBase64Url } from '../../../protocol/bytes.ts';
import { type PayerTerms, tokenPayerPrefix } from '../../../protocol/calls/index.ts';
import { isDid } from '../../../protocol/identity/did.ts';
import { thinkingLimits } from '../../../protocol/models/thinking.ts';
import { signatureField } from '../../../protocol/privacy/index.ts';
import { signingBytes } from '../../../protocol/signing/canonical.ts';
import { checkSignature } from '../../../protocol/signing/signing.ts';
import type { Access, TokenKey } from '../../permissions/index.ts';
import type { PeerCore } from '../core/index.ts';
import type { Admissions } from './admissions.ts';
import type { People } from './people.ts';

interface StatedPayer extends PayerTerms {
  readonly expiresAt: number;
}

/** Who pays for a token's own requests, and the key that signs for the token if that is not the node's key. */
interface Holder {
  readonly name: string | undefined;
  readonly key?: TokenKey | undefined;
}

const domain = 'amp/1/payer';
/** Expiry times are rounded up, so that a burst of requests shares one signature. */
const stepMs = 60_000;
const rememberedMax = 4_096;

export class Payers {
  readonly #core: PeerCore;
  readonly #people: People;
  readonly #admissions: Admissions;
  readonly #signed = new Map<string, string>();
  readonly #verified = new Map<string, StatedPayer>();
  #holders = new WeakMap<Access, Holder>();
  #changeCount = 0;

  constructor(core: PeerCore, people: People, admissions: Admissions) {
    this.#core = core;
    this.#people = people;
    this.#admissions = admissions;
  }

  /** Who pays for the requests that begin with this token. A built-in token on a machine without a person has nobody. */
  nameOf(access: Access | undefined): string | undefined {
    return access && this.#holderOf(access).name;
  }

  /**
   * Returns the pass for work that the holder of `access` gives until `endsAt`: a valid one that it shows, or else its own.
   * A runner of everybody's stored work also gets a pass extended that would end before the work.
   */
  stamp(access: Access | undefined, shown: string | undefined, endsAt: number): string | undefined {
    if (access === undefined) return shown;

    const { name, key } = this.#holderOf(access);
    const mayExtend = shown !== undefined && access.isRunner === true && this.#isTrusted(this.#core.self);
    if (name === undefined && !mayExtend) return shown;

    const payer = access.hasBudget ? undefined : this.read(shown);
    if (payer === undefined) return name === undefined ? shown : this.sign({ name }, endsAt, key);
    return mayExtend && payer.expiresAt < endsAt ? this.sign(payer, endsAt) : shown;
  }

  /** The pass outlasts `endsAt` by the time that a default deadline can move. */
  sign({ name = '', run = '' }: PayerTerms, endsAt: number, key?: TokenKey): string {
    const { keys, self } = this.#core;
    const expiresAt = Math.ceil((endsAt + thinkingLimits.totalMs) / stepMs) * stepMs;
    const fields = [name, run, String(expiresAt), key?.did ?? self].map(encodeURIComponent).join('/');
    const known = this.#signed.get(fields);
    if (known !== undefined) return known;

    const bytes = this.#bytesOf(fields);
    const pass = `${fields}/${toBase64Url(key?.sign(bytes) ?? keys.sign(self, bytes))}`;
    remember(this.#signed, fields, pass);
    return pass;
  }

  /** Returns `undefined` for a pass that is false or has expired. */
  read(pass: string | undefined): StatedPayer | undefined {
    if (pass === undefined) return undefined;

    this.#forgetIfChanged();
    const payer = this.#verified.get(pass) ?? this.#verify(pass);
    return payer !== undefined && payer.expiresAt > this.#core.clock.nowMs() ? payer : undefined;
  }

  #verify(pass: string): StatedPayer | undefined {
    const end = pass.lastIndexOf('/');
    const fields = pass.slice(0, end);
    const sig = pass.slice(end + 1);
    const [name, run, expiry, signer = ''] = decodeFields(fields);
    if (!isDid(signer) || !signatureField.safeParse(sig).success) return undefined;

    const mayName = this.#isTrusted(signer) || (name !== '' && this.#personOf(signer) === name);
    if (!mayName) return undefined;

    const isOwn = this.#signed.get(fields) === pass;
    const claim = { signer: signer as Did, bytes: this.#bytesOf(fields), sig };
    if (!isOwn && !checkSignature(this.#core.keys, claim)) return undefined;

    const payer = { name: name || undefined, run: run || undefined, expiresAt: Number(expiry) };
    remember(this.#verified, pass, payer);
    return payer;
  }

  #holderOf(access: Access): Holder {
    this.#forgetIfChanged();
    if (!this.#holders.has(access)) this.#holders.set(access, this.#findHolder(access));
    return this.#holders.get(access)!;
  }

  #findHolder({ openKey, hash, name }: Access): Holder {
    const { self } = this.#core;
    const key = openKey?.();
    const person = this.#personOf(key?.did ?? self);
    if (person !== undefined) return { name: person, key };

    // A personal machine can name nobody but its owner.
    const owner = this.#people.ownerOfPersonal(self);
    return { name: owner ?? (hash === undefined ? undefined : tokenPayerPrefix + name) };
  }

  #personOf(key: string): string | undefined {
    return this.#people.ownerOfPersonal(key) ?? this.#people.ownerOf(key)?.name;
  }

  /** A mesh without invitations admits any key, so there the signer must also be a node that this one has met. */
  #isTrusted(node: string): boolean {
    const core = this.#core;
    if (this.#people.ownerOfPersonal(node) !== undefined || !this.#admissions.admits(node)) return false;

    const isListed = this.#admissions.isOperator(node) || this.#admissions.of(node) !== undefined;
    return (
      isListed || core.nameOfNode(node) !== undefined || core.transport.peers().some((peer) => peer === node)
    );
  }

  #forgetIfChanged(): void {
    const changeCount = this.#people.changeCount + this.#admissions.changeCount;
    if (changeCount === this.#changeCount) return;

    this.#changeCount = changeCount;
    this.#holders = new WeakMap();
    this.#verified.clear();
  }

  #bytesOf(fields: string): Uint8Array {
    return signingBytes(domain, { mesh: this.#core.mesh, fields });
  }
}

function decodeFields(fields: string): readonly string[] {
  try {
    return fields.split('/').map(decodeURIComponent);
  } catch {
    // A broken escape makes the pass false.
    return [];
  }
}

function remember<Value>(cache: Map<string, Value>, key: string, value: Value): void {
  if (cache.size >= rememberedMax) cache.clear();
  cache.set(key, value);
}
