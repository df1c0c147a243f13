/** The serve-only machines that this node knows, and what it has asked of them. */

import { evictOldest } from '../../../protocol/collections/bounded.ts';
import { CompactMap } from '../../../protocol/collections/compact-map.ts';
import type { ServerGrant } from '../../../protocol/privacy/index.ts';

/** Fifty requesters that each ask a thousand machines. The oldest entry makes room. */
const expectedMax = 50_000;

/** A server may reply to a caller, answer a question, and fetch the long input of a call. */
type Expected = 'reply' | 'answer' | 'blob';

export class ServerTable {
  readonly #self: string;
  readonly #grants = new CompactMap<string, ServerGrant>();
  #expected: Set<string> | undefined;
  /** An operator node is always trusted. */
  operators: { has(node: string): boolean } | undefined;
  /** Called when a mesh without servers gets one. */
  onFirst: (() => void) | undefined;

  constructor(self: string) {
    this.#self = self;
  }

  get isEmpty(): boolean {
    return this.#grants.size === 0;
  }

  get hasSelf(): boolean {
    return this.has(this.#self);
  }

  set(node: string, grant: ServerGrant | undefined): void {
    const wasEmpty = this.isEmpty;
    if (grant === undefined) this.#grants.delete(node);
    else this.#grants.set(node, grant);
    if (wasEmpty && !this.isEmpty) this.onFirst?.();
  }

  find(node: string): ServerGrant | undefined {
    const grant = this.#grants.get(node);
    return grant === undefined || this.operators?.has(node) ? undefined : grant;
  }

  has(node: string): boolean {
    return this.find(node) !== undefined;
  }

  /** Whether `node` is another machine, and one of the two is a server. */
  separates(node: string): boolean {
    return !this.isEmpty && node !== this.#self && (this.has(node) || this.hasSelf);
  }

  expect(node: string, kind: Expected, subject: string): void {
    const key = `${node} ${kind} ${subject}`;
    this.#expected ??= new Set();
    this.#expected.delete(key);
    this.#expected.add(key);
    evictOldest(this.#expected, expectedMax);
  }

  expects(node: string, kind: Expected, subject: string): boolean {
    return this.#expected?.has(`${node} ${kind} ${subject}`) === true;
  }
}
