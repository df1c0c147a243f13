/** Who may open a connection: Host, Origin, token and the number of attempts, the same on every path. */
import { createHash } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import type { Access } from '../permissions/index.ts';

export interface GuardInit {
  /** Host names that this node answers to, beside loopback ones. */
  readonly hosts: readonly string[];
  /** Origins of pages that may connect, exact. */
  readonly origins: readonly string[];
  /** What the token with this SHA-256, in hexadecimal, gives now; the secrets themselves are not kept. */
  readonly accessOf: (hash: string) => Access | undefined;
  readonly nowMs: () => number;
  /** One more wrong token from an address that has sent too many. */
  readonly onBlocked?: (address: string) => void;
}

export type GuardVerdict =
  | { readonly ok: true }
  | { readonly ok: false; readonly status: 403 | 421; readonly reason: string };

export interface Guard {
  /** Judge Host and Origin of a request. */
  admit(request: IncomingMessage): GuardVerdict;
  /** What this token gives; `undefined` for none, a wrong one, and one that has ended or was revoked. */
  accessOf(token: string | undefined, address: string): Access | undefined;
  /** Calls `end` within half a second after the token behind `access` is no longer good; the answer stops the watch. */
  whileGood(access: Access, end: () => void): () => void;
  /** Whether so many wrong tokens came from this address that only those which nobody can guess are looked at. */
  isBlocked(address: string): boolean;
}

/** Characters of a token that cannot be guessed, as nodes make them; who wrote a shorter one into the file is guarded by the count. */
const strongLength = 32;
/** Wrong tokens from one address within a minute, loopback too, before it is slowed. Judgement. */
const failuresMax = 10;
const failureWindowMs = 60_000;
export const tooManyWrong = 'Too many wrong tokens from this address: wait a minute, or send a right one.';
const addressesMax = 4_096;
/** How often it is asked whether tokens in use are still good. */
const checkMs = 500;

/** What a token is known by. */
export function hashToken(token: string): string {
  return createHash('sha256').update(token).digest('hex');
}

export function createGuard(init: GuardInit): Guard {
  const failures = new Map<string, { count: number; sinceMs: number }>();
  /** What ends with its token. */
  const uses = new Map<() => void, string>();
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
    if (failures.size > addressesMax) failures.delete(failures.keys().next().value!);
  }

  return {
    accessOf(said, address) {
      // Read from its file, it may bring the line feed along.
      const token = said?.trim() ?? '';
      if (token === '') return undefined;
      const wasBlocked = isBlocked(address);
      const access = wasBlocked && token.length < strongLength ? undefined : init.accessOf(hashToken(token));
      if (access === undefined && wasBlocked) init.onBlocked?.(address);
      // One program with a wrong token does not lock out the others of its machine.
      if (access === undefined) countFailure(address);
      return access;
    },
    whileGood({ hash }, end) {
      // The node's own two tokens are good for as long as it runs.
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
          reason: 'This node does not answer to that host name; add it to the setting `hosts`.',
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

/** An allowed origin is named exactly, or is this node's own page: same host and port. Never `null`, never `*`. */
function isAllowedOrigin(origin: string, request: IncomingMessage, origins: readonly string[]): boolean {
  if (origin === 'null') return false;
  return (
    origins.includes(origin) ||
    origin === `http://${request.headers.host}` ||
    origin === `https://${request.headers.host}`
  );
}
