/** Sends one operation to all selected sources, and accounts for each of them. */
import type { Agent } from '../../../client/connection/index.ts';
import { oneLine } from '../../../protocol/models/fence.ts';
import { mergeOwners, type PrivateOwner } from '../../../protocol/privacy/index.ts';
import {
  bySeverity,
  type Coverage,
  type Gap,
  lacksData,
  type MeshCoverage,
  type OperationName,
  type OperationReply,
  type OperationRequest,
  operationSchemas,
  operationTag,
  queryLimits,
  type SourceName,
} from '../../../protocol/sources/index.ts';
import { askOwner, excludesRequester } from '../../documents/client/index.ts';
import { callCodeSource } from './call-code-source.ts';
import { fanOut } from './fan-out.ts';
import type { SourceAccess } from './list-sources.ts';
import { awaitedGap, type ProvisionalAccess, watchAwaited } from './provisional.ts';
import type { SelectedSource, Selection } from './select-sources.ts';

export interface AskAccess extends SourceAccess, Omit<ProvisionalAccess, 'signal'> {
  /** Called whenever a source has answered or failed. */
  readonly onProgress?: ((doneCount: number, total: number) => void) | undefined;
}

/**
 * The outcome of a request to one source. It has either a `reply` or a `gap`, or neither if the source has no such
 * data.
 */
export interface Outcome<Reply = { readonly coverage: Coverage }> {
  readonly from: SourceName & { readonly id: string };
  readonly reply?: Reply | undefined;
  readonly gap?: Gap | undefined;
  readonly privateOwner?: PrivateOwner | undefined;
  readonly rowCount?: number | undefined;
}

/** Lets the source's own reason arrive. */
const graceMs = 5_000;
/** A reply also has columns and coverage, and JSON escapes. */
const resultCharsMax = 2 * queryLimits.partBytesMax;

export const failed = (reason: string): Gap => ({
  severity: 'failed',
  text: `${oneLine(reason, 1_000).replace(/\.$/, '')}.`,
});

/** A source that is not for this requester is left out, as if it did not exist. */
export async function askSources<Name extends OperationName>(
  agent: Agent,
  { sources }: Selection,
  requestFor: (source: SelectedSource) => OperationRequest & { kind: Name; timeoutMs: number },
  access: AskAccess,
): Promise<Outcome<OperationReply<Name>>[]> {
  let doneCount = 0;
  access.onProgress?.(0, sources.length);
  const watch = watchAwaited(agent, sources, access);

  const outcomes = await fanOut(
    sources,
    ({ machine }) => machine,
    async (from) => {
      const outcome = await askOne(agent, from, requestFor(from), access).finally(watch(from));
      if (outcome?.privateOwner && hasData(outcome.reply)) access.onPrivate?.(outcome.privateOwner);
      doneCount += 1;
      access.onProgress?.(doneCount, sources.length);
      return outcome === undefined ? [] : { from, ...outcome };
    },
  );
  return outcomes.flat() as Outcome<OperationReply<Name>>[];
}

async function askOne(
  agent: Agent,
  { address, machine }: SelectedSource,
  request: OperationRequest & { timeoutMs: number },
  { signal, delegation, label, silenceMs, suspects }: AskAccess,
): Promise<Omit<Outcome, 'from'> | undefined> {
  const init = {
    timeoutMs: request.timeoutMs + graceMs,
    silenceMs,
    signal,
    delegation,
    label,
    placement: address.placement,
  };
  const isAnnounced = address.guarantees?.includes(operationTag(request.kind)) === true;

  if (suspects?.has(machine)) {
    // An outsider must not learn of a private source, and only its owner could say who is one.
    return address.isRestricted ? undefined : { gap: awaitedGap };
  }

  if ('skill' in address) {
    // A source defined in code answers only the operations that it announces.
    if (!isAnnounced) return {};
    const reply = await callCodeSource(agent, address, request, init);
    if (reply === undefined) return undefined;
    if (typeof reply === 'string') return { gap: failed(reply) };
    return reply.result
      ? { ...readResult(request.kind, reply.result), privateOwner: reply.privateOwner }
      : {};
  }

  let text = '';
  function onPiece(piece: unknown): void {
    text += String(piece);
    if (text.length > resultCharsMax) throw new Error('its reply is too large');
  }

  const reply = await askOwner(
    agent,
    address.agent,
    { kind: 'source', operation: request },
    { ...init, onPiece },
  );
  if (typeof reply === 'string') {
    return (await excludesRequester(agent, address, delegation)) ? undefined : { gap: failed(reply) };
  }
  if (reply.isRefused) return undefined;
  if (reply.isWithheld) return { gap: { severity: 'assumed', text: 'it shares only answers.' } };

  const privateOwner = reply.isRestricted ? { agent: address.agent, epoch: reply.epoch ?? 0 } : undefined;
  return { ...readResult(request.kind, text + (reply.result ?? '')), privateOwner };
}

/** A source that lacks a query's tables sends only the names of its own. */
function hasData(reply: object = {}): boolean {
  const { result, error, records, logs, tables, textFiles } = reply as Partial<
    OperationReply<'query'> & OperationReply<'open'> & OperationReply<'describe'>
  >;
  const isDescribed = logs !== undefined && [logs, tables, textFiles].some((list) => list?.length);
  return Boolean(result ?? error ?? records?.length ?? isDescribed);
}

function readResult(kind: OperationName, text: string) {
  try {
    return { reply: operationSchemas[kind].reply.parse(JSON.parse(text)) };
  } catch {
    return { gap: failed('its reply is invalid') };
  }
}

/** `own` are the asker's gaps, such as a cut merge. */
export function sumCoverage(
  selection: Selection,
  outcomes: readonly Outcome[],
  own: readonly Gap[] = [],
): MeshCoverage {
  const allOutcomes: Outcome[] = [
    ...selection.missing.map((from) => ({ from, gap: failed(from.reason) })),
    ...outcomes,
  ];
  const gaps: MeshCoverage['gaps'][number][] = [...selection.gaps, ...own];
  const sources: MeshCoverage['sources'][number][] = [];
  const silent = new Set<string>();

  for (const { from, reply, gap, rowCount } of allOutcomes) {
    const name = { machine: from.machine, source: from.source };
    const { gaps: reported = [], read = [], readCount = 0 } = reply?.coverage ?? {};
    for (const reportedGap of gap === undefined ? reported : [gap, ...reported]) {
      gaps.push({ ...name, ...reportedGap });
    }
    if (gap?.severity === 'failed') silent.add(from.machine);
    if (readCount > 0 || rowCount !== undefined) {
      sources.push({ ...name, read, readCount, ...(rowCount !== undefined && { rowCount }) });
    }
  }

  const total = new Set(allOutcomes.map(({ from }) => from.machine)).size;
  return {
    isComplete: !gaps.some(lacksData),
    machines: { answered: total - silent.size, total: total + (selection.copyCount ?? 0) },
    sources,
    gaps: [...new Map(gaps.map((gap) => [JSON.stringify(gap), gap])).values()].sort(bySeverity),
    label: mergeOwners(allOutcomes.flatMap(({ privateOwner }) => privateOwner ?? [])),
  };
}
