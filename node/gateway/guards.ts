/** Access checks shared by HTTP and WebSocket requests: Host header, Origin header, token and failed-attempt limit. */

import { createHash, randomBytes } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import { BoundedMap } from '../../protocol/collections/bounded.ts';
import { splitPartToken } from '../../protocol/privacy/index.ts';
import type { Access } from '../permissions/index.ts';
import { deriveTokenKey } from './token-key.ts';

export interface GuardInit {
  /** Host names that this node accepts, in addition to the loopback ones. */
  readonly hosts: readonly string[];
  /** Exact origins of web pages that may connect. */
  readonly origins: readonly string[];
  /** Returns the current permissions of the token with this SHA-256 (hex). The secrets themselves are not stored. */
  readonly accessOf: (hash: string) => Access | undefined;
  readonly nowMs: () => number;
  /** Called for each wrong token from an address that is already blocked. */
  readonly onBlocked?: (address: string) => void;
}

export type GuardVerdict =
  { readonly ok: true } | { readonly ok: false; readonly status: 403 | 421; readonly reason: string };

export interface Guard {
  /** Checks the Host and Origin headers of a request. */
  admit(request: IncomingMessage): GuardVerdict;
  /** Returns a token's permissions, or `undefined` if it is missing, wrong, expired or revoked. */
  accessOf(token: string | undefined, address: string): Access | undefined;
  /**
   * Returns the token for an agent of the node's own, which must not leave the node. With a token for skills, that agent
   * makes the calls. With a built-in token, it runs stored work.
   */
  delegate(token: string): string;
  /** Calls `end` within half a second after the token expires or is revoked. Returns a function that stops watching. */
  whileGood(access: Access, end: () => void): () => void;
  /** Whether this address has sent so many wrong tokens that only long, unguessable tokens are still checked. */
  isBlocked(address: string): boolean;
}

/**
 * Tokens of this length, as nodes generate them, cannot be guessed. Shorter custom tokens rely on the attempt limit.
 */
const strongLength = 32;
/** Wrong tokens per minute from one address, including loopback, before it is blocked. A heuristic value. */
const failuresMax = 10;
const failureWindowMs = 60_000;
export const tooManyWrong =
  'Too many invalid tokens came from this address. Wait a minute, or send a valid token.';
const addressesMax = 4_096;
/** Interval for rechecking the validity of tokens in use. */
const checkMs = 500;

/** Returns the SHA-256 (hex) by which a token is stored and looked up. */
export function hashToken(token: string): string {
  return createHash('sha256').update(token).digest('hex');
}

function toDelegate({ skills, ...access }: Access): Access {
  if (access.hash === undefined) return { ...access, isRunner: true };
  // A listener for AG-UI needs `join`.
  return skills === undefined ? access : { ...access, may: ['join'], isDelegate: true };
}

export function createGuard(init: GuardInit): Guard {
  const failures = new BoundedMap<string, { count: number; sinceMs: number }>(addressesMax);
  /** Maps each callback that ends a connection to the hash of that connection's token. */
  const uses = new Map<() => void, string>();
  const delegateEnd = `.${randomBytes(24).toString('base64url')}`;
  let checking: NodeJS.Timeout | undefined;

  function checkUses(): void {
    for (const [end, hash] of [...uses]) {
      if (init.accessOf(hash) !== undefined) continue;
      uses.delete(end);
      end();
    }
    stopIdle();
  }

  function stopIdle(): void {
    if (uses.size > 0) return;
    clearInterval(checking);
    checking = undefined;
  }

  function recent(address: string): { count: number; sinceMs: number } {
    const known = failures.get(address);
    const nowMs = init.nowMs();
    return known !== undefined && nowMs - known.sinceMs < failureWindowMs
      ? known
      : { count: 0, sinceMs: nowMs };
  }

  const isBlocked = (address: string): boolean => recent(address).count >= failuresMax;

  function countFailure(address: string): void {
    const entry = recent(address);
    failures.set(address, { ...entry, count: entry.count + 1 });
  }

  return {
    accessOf(said, address) {
      // A token read from a file may include the trailing newline.
      const whole = said?.trim() ?? '';
      const isDelegate = whole.endsWith(delegateEnd);
      const given = isDelegate ? whole.slice(0, -delegateEnd.length) : whole;
      // A token that an operator wrote into the file may happen to look like one with a rule.
      const part = splitPartToken(given);
      const { token = given, rule } = part && init.accessOf(hashToken(given)) === undefined ? part : {};
      if (token === '') return undefined;
      const wasBlocked = isBlocked(address);
      const held = wasBlocked && token.length < strongLength ? undefined : init.accessOf(hashToken(token));
      const own = held && isDelegate ? toDelegate(held) : held;
      const access = own && rule ? { ...own, part: rule } : own;
      if (access === undefined && wasBlocked) init.onBlocked?.(address);
      // Valid long tokens still pass, so one misconfigured program does not lock out others on its machine.
      if (access === undefined) countFailure(address);
      return access?.hash === undefined ? access : { ...access, openKey: () => deriveTokenKey(token) };
    },
    delegate: (token) => token + delegateEnd,
    whileGood({ hash }, end) {
      // The node's two built-in tokens never expire.
      if (hash === undefined) return () => undefined;
      uses.set(end, hash);
      checking ??= setInterval(checkUses, checkMs);
      return () => {
        uses.delete(end);
        stopIdle();
      };
    },
    admit(request) {
      const host = hostNameOf(request.headers.host);
      if (host === undefined || !isOwnHost(host, init.hosts)) {
        return {
          ok: false,
          status: 421,
          reason: 'This node does not accept that host name. Add it to the setting `hosts`.',
        };
      }
      const { origin } = request.headers;
      if (origin !== undefined && !isAllowedOrigin(origin, request, init.origins)) {
        return {
          ok: false,
          status: 403,
          reason: 'Pages of this origin may not connect; add it to the setting `origins`.',
        };
      }
      return { ok: true };
    },
    isBlocked,
  };
}

/** The peer's address in one spelling: an IPv4 address mapped into IPv6 is the IPv4 address. */
export function addressOf(request: IncomingMessage): string {
  const address = request.socket.remoteAddress ?? 'unknown';
  return address.startsWith('::ffff:') ? address.slice(7) : address;
}

function hostNameOf(host: string | undefined): string | undefined {
  if (host === undefined) return undefined;
  const match = /^(\[[0-9a-f:.]+\]|[a-z0-9.-]+)(:\d{1,5})?$/i.exec(host);
  return match?.[1]?.toLowerCase().replace(/^\[|\]$/g, '');
}

const loopbackNames = new Set(['localhost', '127.0.0.1', '::1']);

function isOwnHost(host: string, hosts: readonly string[]): boolean {
  return loopbackNames.has(host) || hosts.includes(host);
}

/** Allows an origin that is listed exactly or is this node's own web UI (same host and port). Never `null` or `*`. */
function isAllowedOrigin(origin: string, request: IncomingMessage, origins: readonly string[]): boolean {
  if (origin === 'null') return false;
  return (
    origins.includes(origin) ||
    origin === `http://${request.headers.host}` ||
    origin === `https://${request.headers.host}`
  );
}
