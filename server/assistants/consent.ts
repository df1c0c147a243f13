/** What an assistant's owner has allowed. `mcp install` writes it as flags of `ampmesh mcp`, and without them nothing is. */
import { AmpError } from '../../protocol/errors.ts';
import { suggest } from '../../protocol/formatting/suggest.ts';
import { dailySchema, partRuleFields } from '../../protocol/privacy/index.ts';

const shareKinds = ['work', 'lessons', 'graph', 'memory', 'queries'] as const;
export type ShareKind = (typeof shareKinds)[number];

export interface ConsentFlags {
  readonly share?: string | undefined;
  readonly wake?: string | undefined;
  readonly daily?: string | undefined;
  readonly wakeAuto?: boolean | undefined;
  readonly exchange?: string | undefined;
}

export interface Consent {
  readonly shares: ReadonlySet<ShareKind>;
  /** People, groups, DIDs, `me` and `all`. */
  readonly wakers: readonly string[];
  /** Wakes by each person in a UTC day. */
  readonly dailyWakes: number;
  /** Whether it may be woken in a mode that approves commands by itself. */
  readonly wakesInAutoMode: boolean;
  readonly exchangeMax: number | undefined;
}

/** A wake costs two or three LLM calls with the session's whole history. */
const dailyWakesDefault = 10;

/** @throws AmpError AMP-1502 */
export function readConsent(flags: ConsentFlags): Consent {
  const shares = new Set(readList(flags.share).map(readShareKind));
  const wakers = readList(flags.wake);

  if (wakers.length > 0 && !partRuleFields.with.safeParse(wakers).success) {
    throw new AmpError('AMP-1502', '--wake takes "all", "me", or up to 28 people and groups.');
  }
  if (wakers.length === 0 && (flags.daily ?? flags.wakeAuto) !== undefined) {
    throw new AmpError(
      'AMP-1502',
      '--daily and --wake-auto need --wake, which says who may wake the assistant.',
    );
  }

  return {
    shares,
    wakers,
    dailyWakes: readCount('--daily', flags.daily) ?? dailyWakesDefault,
    wakesInAutoMode: flags.wakeAuto === true,
    exchangeMax: readCount('--exchange', flags.exchange),
  };
}

export const sharesLessons = ({ shares }: Consent) => shares.has('lessons') || shares.has('graph');

export function needsHooks({ shares, wakers }: Consent): boolean {
  return wakers.length > 0 || shares.has('work') || shares.has('memory') || shares.has('queries');
}

function readList(text = 'none'): string[] {
  return text === 'none' ? [] : text.split(',').map((item) => item.trim());
}

function readShareKind(name: string): ShareKind {
  const kind = shareKinds.find((shareKind) => shareKind === name);
  if (kind !== undefined) return kind;
  throw new AmpError(
    'AMP-1502',
    `--share takes ${shareKinds.join(', ')} or none, not "${name}".${suggest(name, shareKinds)}`,
  );
}

function readCount(flag: string, text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  if (dailySchema.safeParse(Number(text)).success) return Number(text);
  throw new AmpError('AMP-1502', `${flag} must be a whole number from 1, not "${text}".`);
}
