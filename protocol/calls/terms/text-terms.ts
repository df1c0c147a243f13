/**
 * The text form of a request's terms: entries of its W3C `tracestate`. Agents without a library pass it on, 0.13.0 reads
 * no other form, and its stored work has it. `python/ampmesh/protocol/text_terms.py` does the same.
 *
 * The entries of a user, a listener and consent end like their writer's DID. An agent without a library may pass them on
 * to the wrong request, so a receiver drops those of any other sender.
 */
import type { Did } from '../../brand.ts';
import { isDid } from '../../identity/did.ts';
import type { AccountAddress } from './account.ts';
import { formatChain, parseChain } from './chain.ts';
import { type ListenerAddress, type Origin, type UserPass, userForm } from './origin.ts';
import type { RequestTerms } from './request-terms.ts';

export interface TermsSender {
  readonly from: string;
  readonly name: string;
}

/** The length that the W3C asks every system to pass on. */
export const tracestateLengthMax = 512;
/** The W3C's limit. */
const entriesMax = 32;

const keys = {
  account: 'ampmesh',
  accountFlags: 'ampmesh-terms',
  user: 'ampmesh-for',
  listener: 'ampmesh-up',
  chain: 'ampmesh-chain',
  requestId: 'ampmesh-request',
  consent: 'ampmesh-show',
} as const;
type Entries = { readonly [Name in keyof typeof keys]?: string | undefined };

const listenerFlags = [
  ['takesEvents', 'e'],
  ['takesQuestions', 'q'],
  ['isLasting', 'l'],
  ['readsStored', 's'],
  ['takesApprovals', 'a'],
] as const;

/** What the DIDs of all Ed25519 keys begin with. */
const didStart = 'did:key:z6Mk';
const ownEntry = /^ampmesh(-\w+)?=/;

const markOf = (sender: string) => sender.slice(-5);
const shortenDid = (did: Did) => did.slice(didStart.length);
/** The flags name their account, because a sender may replace only the account's entry. */
const tagOfAccount = (id: string) => id.slice(-12);
const listEntries = (tracestate = '') => tracestate.split(',').flatMap((entry) => entry.trim() || []);
const hasOwnEntries = (tracestate: unknown) =>
  typeof tracestate === 'string' && tracestate.includes('ampmesh');

/** Returns the entries of other vendors. */
export function removeTextTerms(tracestate: unknown): string | undefined {
  if (typeof tracestate !== 'string') return undefined;
  if (!hasOwnEntries(tracestate)) return tracestate || undefined;

  const others = listEntries(tracestate).filter((entry) => !ownEntry.test(entry));
  return others.join() || undefined;
}

export function readTextTerms(tracestate: unknown, sender: TermsSender): RequestTerms {
  if (!hasOwnEntries(tracestate)) return {};

  const listed = listEntries(String(tracestate));
  const findValue = (key: string) =>
    listed.find((entry) => entry.startsWith(`${key}=`))?.slice(key.length + 1);
  const entries: Entries = Object.fromEntries(
    Object.entries(keys).map(([name, key]) => [name, findValue(key)]),
  );

  return {
    account: readAccount(entries),
    origin: readOrigin(entries, sender),
    chain: parseChain(entries.chain),
    consent: entries.consent === markOf(sender.from) || undefined,
    requestId: entries.requestId?.match(/^[0-9a-f]{16,32}$/)?.[0],
  };
}

/** The terms come before the entries of other vendors. A list that is too long loses whole entries from its end. */
export function writeTextTerms(terms: RequestTerms, sender: string): string | undefined {
  const { account, origin, chain, consent, requestId } = terms;
  const mark = markOf(sender);
  const own: Entries = {
    account: account && `${account.id}@${account.requester}`,
    accountFlags: account && writeAccountFlags(account),
    user: origin && writeUser(origin, mark),
    listener: origin?.listener && writeListener(origin.listener, mark),
    chain: chain && formatChain(chain),
    requestId,
    consent: consent ? mark : undefined,
  };

  const written = Object.entries(keys).flatMap(([name, key]) => {
    const value = own[name as keyof Entries];
    return value === undefined ? [] : `${key}=${value}`;
  });
  const entries = [...written, ...listEntries(terms.tracestate)].slice(0, entriesMax);
  while (entries.join().length > tracestateLengthMax) entries.pop();
  return entries.join() || undefined;
}

function readAccount({ account = '', accountFlags = '' }: Entries): AccountAddress | undefined {
  const [id, requester = ''] = account.split('@');
  if (!id || !isDid(requester)) return undefined;

  const [tag, flags = '', heir] = accountFlags.split('/');
  if (tag !== tagOfAccount(id)) return { requester, id };

  return {
    requester,
    id,
    isLimited: flags.includes('b'),
    isAwaited: flags.includes('w'),
    isOfReply: flags.includes('r'),
    isLastTry: flags.includes('l'),
    heir,
  };
}

function writeAccountFlags({
  id,
  isLimited,
  isAwaited,
  isOfReply,
  isLastTry,
  heir,
}: AccountAddress): string | undefined {
  const flags = [isLimited && 'b', !isLimited && isAwaited && 'w', isLastTry && 'l', isOfReply && 'r']
    .filter(Boolean)
    .join('');
  if (heir) return [tagOfAccount(id), flags, heir].join('/');
  return flags ? [tagOfAccount(id), flags].join('/') : undefined;
}

function readOrigin(entries: Entries, sender: TermsSender): Origin | undefined {
  const user = entries.user?.split('/');
  const listener = entries.listener?.split('/');
  if (user === undefined && listener === undefined) return undefined;

  const lostAt = user?.[0] === '' ? user[1] : undefined;
  const marked = lostAt === undefined ? [user, listener] : [listener];
  if (marked.some((fields) => fields && fields.at(-1) !== markOf(sender.from))) {
    return { lostAt: sender.name };
  }

  return { pass: user && readPass(user), listener: listener && readListener(listener), lostAt };
}

function readPass([user = '', key, expiry = '', sig = '']: readonly string[]): UserPass | undefined {
  const signer = didStart + key;
  const expiresAt = Number.parseInt(expiry, 36);
  if (!isDid(signer) || !userForm.safeParse(user).success || !Number.isSafeInteger(expiresAt)) {
    return undefined;
  }
  return { user, signer, expiresAt, sig };
}

function writeUser({ pass, lostAt }: Origin, mark: string): string | undefined {
  if (pass !== undefined) {
    return [pass.user, shortenDid(pass.signer), pass.expiresAt.toString(36), pass.sig, mark].join('/');
  }
  return lostAt && `/${lostAt.replaceAll(/[^\w.~-]/g, '_').slice(0, 64)}`;
}

function readListener([id = '', key, flags = '', run, call]: readonly string[]): ListenerAddress | undefined {
  const did = didStart + key;
  if (!isDid(did)) return undefined;

  return {
    id,
    did,
    takesEvents: flags.includes('e'),
    takesQuestions: flags.includes('q'),
    isLasting: flags.includes('l'),
    readsStored: flags.includes('s'),
    ...(flags.includes('a') && { takesApprovals: true }),
    run: run || undefined,
    call: call || undefined,
  };
}

function writeListener(listener: ListenerAddress, mark: string): string {
  const flags = listenerFlags.map(([name, flag]) => (listener[name] ? flag : '')).join('');
  return [listener.id, shortenDid(listener.did), flags, listener.run, listener.call, mark].join('/');
}
