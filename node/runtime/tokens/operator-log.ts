/**
 * The operators of a mesh. The setting `operators` names the first ones, and signed records add and remove others.
 * A record counts if its signer is an operator when it arrives. Records are kept and forwarded in that order, so a node
 * that joins later with an old link can follow the chain.
 */
import type { Did } from '../../../protocol/brand.ts';
import { matchReceived } from '../../../protocol/decode.ts';
import { accept, type Checked, refuse } from '../../../protocol/errors.ts';
import {
  type OperatorRecord,
  operatorDomain,
  operatorRecordSchema,
} from '../../../protocol/identity/operator-record.ts';
import { limits } from '../../../protocol/limits.ts';
import { signingBytes } from '../../../protocol/signing/canonical.ts';
import { checkSignature, signObject } from '../../../protocol/signing/signing.ts';
import type { PeerCore } from '../core/index.ts';
import { isOutdated } from './is-outdated.ts';

const bucket = 'operators-1';
/** Heuristic: far more changes than a mesh sees in its life. Every new neighbour receives all of them. */
export const operatorChangesMax = 1_000;

export class OperatorLog {
  readonly #core: PeerCore;
  readonly #configured: readonly string[];
  readonly records: OperatorRecord[];

  /** A node without the setting is its own operator. */
  constructor(core: PeerCore, configured: readonly string[]) {
    this.#core = core;
    this.#configured = configured.length > 0 ? configured : [core.self];
    this.records = core.store
      .scan(bucket, '', '', operatorChangesMax)
      .map(({ value }) => JSON.parse(String(value)));
  }

  has(did: string): boolean {
    return this.#latest(did)?.isOperator ?? this.#configured.includes(did);
  }

  /** Lists the DIDs of all operators, including recovery keys. */
  list(): readonly string[] {
    return [...new Set([...this.#configured, ...this.records.map(({ node }) => node)])].filter((did) =>
      this.has(did),
    );
  }

  sign(node: string, isOperator: boolean): OperatorRecord {
    const { keys, self, mesh, clock } = this.#core;
    const at = Math.max(clock.nowMs(), (this.#latest(node)?.at ?? 0) + 1);
    const fields = { record: 'operator', version: 1, mesh, node, isOperator, at, signer: self } as const;
    return signObject(keys, self, operatorDomain, fields);
  }

  /** Applies a record. The result's value is `undefined` if a record at least as new is known for that node. */
  receive(received: unknown): Checked<OperatorRecord | undefined> {
    const read = matchReceived(operatorRecordSchema, received);
    if (!read.ok) return read;
    const record = read.value;
    const { node, isOperator, at, signer, sig, mesh } = record;
    const known = this.#latest(node);
    if (isOutdated(record, known)) return accept(undefined);
    if (mesh !== this.#core.mesh || !this.has(signer)) {
      return refuse(
        'AMP-1603',
        'Neither an operator nor the recovery key of this mesh signed the record.',
        'signer',
      );
    }
    if (at > this.#core.clock.nowMs() + limits.clockSkewMs) {
      return refuse('AMP-1012', 'The record is dated in the future.', 'at');
    }
    if (this.records.length >= operatorChangesMax) {
      return refuse(
        'AMP-1605',
        `The operators of a mesh can be changed at most ${operatorChangesMax} times.`,
      );
    }
    if (
      !checkSignature(this.#core.keys, {
        signer: signer as Did,
        bytes: signingBytes(operatorDomain, record),
        sig,
      })
    ) {
      return refuse('AMP-1101', 'The signature over the record does not match.', 'sig');
    }
    this.#core.turn.persist(bucket, String(this.records.length).padStart(6, '0'), JSON.stringify(record));
    this.records.push(record);
    this.#core.note({ kind: 'operator', peer: node, isOperator, signer });
    return accept(record);
  }

  #latest(node: string): OperatorRecord | undefined {
    return this.records.findLast((record) => record.node === node);
  }
}
