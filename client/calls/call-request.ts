/** What a caller asks for, whichever worker gets it. */
import type { Did } from '../../protocol/brand.ts';
import type { FrameOf, KeptTerms, RequestTerms, TabReport } from '../../protocol/calls/index.ts';
import type { TextConsent } from './text-consent.ts';

export interface CallRequest
  extends Pick<FrameOf<'call'>, 'skill' | 'checked' | 'chooser' | 'credential' | 'step' | 'part'> {
  readonly value: unknown;
  /** If these terms name no payer, they get the payer of the running handler. Their consent is taken from `consent`. */
  readonly terms?: RequestTerms | undefined;
  readonly timeoutMs: number;
  /** The deadline in Unix ms, if `timeoutMs` has begun earlier. */
  readonly endsAt?: number | undefined;
  /** Gives up on a machine that is suspect, and has been silent for this long. @default an instance's until it is lost, else no limit */
  readonly silenceMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
  /** Running it twice does no harm, so it is repeated if its outcome is unknown. */
  readonly isIdempotent?: boolean | undefined;
  /** Takes the items in order. The worker waits while too many are not taken. */
  readonly onItem?: ((item: unknown) => unknown) | undefined;
  /** The W3C `traceparent` of the span that causes the call. @default a new OpenTelemetry trace */
  readonly traceparent?: string | undefined;
  /** The id of that new trace. @default a random one */
  readonly traceId?: string | undefined;
  /** The caller's consent to texts in spans. An answer that may be private withdraws it. */
  readonly consent?: TextConsent | undefined;
  /** Gives up on a worker that is out of reach for this long. @default 5 s if its node reports it gone, else no limit */
  readonly awayMsMax?: number | undefined;
  /** Replaces only the 5 s of that default. */
  readonly offlineMsMax?: number | undefined;
  /** Gives up on a worker that answers no probe for this long. @default no limit, since a handler may block its process */
  readonly silenceMsMax?: number | undefined;
  /** Set for an input of a batch. The call then ends with its first lost worker, because each try needs its own lease. */
  readonly keeping?: CallKeeping | undefined;
}

/** The process of a worker that keeps a batch's calls. */
export interface CallKeeper {
  readonly did: Did;
  readonly name: string;
  readonly instance: string;
}

export interface CallKeeping {
  /** Awaited before the call leaves for each worker. There is no `keeper` if that worker keeps no calls. */
  prepare(keeper?: CallKeeper): Promise<KeptTerms>;
  /** Gets what a kept call has used, and its time in the worker, before its output. */
  onReport(report: TabReport, tookMs?: number): void;
}
