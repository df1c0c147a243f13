/** Feeds the node's messages and events to the job journal, metrics, traces and notifier. */

import type { Registry } from 'prom-client';
import type { Did } from '../../protocol/brand.ts';
import { evictOldest } from '../../protocol/collections/bounded.ts';
import { AmpError } from '../../protocol/errors.ts';
import type { Clock, Store } from '../../protocol/ports.ts';
import type { Links, Problem } from '../adapters/peers/index.ts';
import type { MembershipAdmin } from '../operator/index.ts';
import type { MeshEvent } from '../runtime/core/index.ts';
import type { MeshPeer } from '../runtime/mesh-peer.ts';
import type { EndedCall } from '../runtime/messaging/index.ts';
import { JobJournal } from './job-journal.ts';
import { createNotifier } from './notifier.ts';
import { openWorkHistory } from './work-history.ts';
import { createWorkMetrics } from './work-metrics.ts';

export interface ObservabilitySettings {
  /** An OpenTelemetry collector, by OTLP over HTTP. @default no traces */
  readonly otlpUrl?: string;
  /** `http/json` or `http/protobuf`. @default 'http/json' */
  readonly otlpProtocol?: string;
  /** Each as `name=value`. */
  readonly otlpHeaders?: readonly string[];
  /** A webhook URL that gets a POST when something needs human approval. */
  readonly notifyUrl?: string;
  /** A command that is run when something needs human approval, with the text on its standard input. */
  readonly notifyCommand?: string;
  /** The folder of agent files that the operator may edit and start in the web UI. @default none (disabled) */
  readonly agentFolder?: string;
}

interface ObservabilityComponents {
  readonly peer: MeshPeer;
  readonly store: Store;
  readonly clock: Clock;
  readonly registry: Registry;
  readonly mesh: MembershipAdmin;
  readonly transport: { readonly links: Links };
  readonly maintenance: {
    onExpiry(listener: (beforeMs: number) => void): void;
    status(): { readonly problems: readonly Problem[] };
  };
}

interface ObservabilityInit extends ObservabilitySettings {
  readonly name: string;
  readonly mesh: string;
  readonly onFatal: (error: unknown) => void;
}

export type Observability = Awaited<ReturnType<typeof openObservability>>;

const lookMs = 1_000;
const rememberedMax = 2_000;
/** Events that need an operator's attention for a while. */
const alarming = new Set(['drift', 'lie-proved', 'token-slowed', 'node-turned-away', 'export-failed']);

/** @throws AmpError AMP-1501 */
export function checkObservabilitySettings(settings: ObservabilitySettings): void {
  for (const name of ['otlpUrl', 'notifyUrl'] as const) {
    const url = URL.parse(settings[name] ?? '');
    const isWebUrl = /^https?:$/.test(url?.protocol ?? '');
    const hasLogin = url?.username || url?.password;
    if (settings[name] && (!isWebUrl || hasLogin)) {
      throw new AmpError('AMP-1501', `${name} must begin with http:// or https://, and hold no password.`, {
        name,
      });
    }
  }
  if (!['http/json', 'http/protobuf'].includes(settings.otlpProtocol ?? 'http/json')) {
    throw new AmpError('AMP-1501', 'otlpProtocol must be http/json or http/protobuf.', {
      name: 'otlpProtocol',
    });
  }
  if (settings.otlpHeaders?.some((header) => !/^[\w-]+=[ -~]*$/.test(header))) {
    throw new AmpError('AMP-1501', 'Write each of otlpHeaders as name=value.', { name: 'otlpHeaders' });
  }
}

export async function openObservability(parts: ObservabilityComponents, init: ObservabilityInit) {
  const { peer, store, clock, mesh } = parts;
  const stopped = new AbortController();
  const onProblem = (reason: string) =>
    void (stopped.signal.aborted || peer.events.note({ kind: 'export-failed', reason }));
  const metrics = createWorkMetrics(parts.registry, peer);
  const work = openWorkHistory(peer, store);
  const notify = createNotifier(init, stopped.signal, onProblem);
  const journal: JobJournal = new JobJournal(
    store,
    () => clock.nowMs(),
    (job) => {
      metrics.seeEnd(job);
      traces?.seeEnd(job);
    },
  );
  const spans = init.otlpUrl ? (await import('./span-writer.ts')).openSpanWriter(init, onProblem) : undefined;
  const traces = spans && (await import('./job-traces.ts')).traceJobs(peer, journal, spans.write);
  /** Neighbours' names, retained so that missing nodes can be named. */
  const nodeNames = new Map<string, string>();
  const alarms = new Map<string, MeshEvent>();

  function seeEvent(event: MeshEvent): void {
    const { kind } = event;
    journal.seeEvent(event);
    metrics.seeEvent(event);
    work.seeEvent(event);
    traces?.seeEvent(event);
    if (alarming.has(kind)) remember(alarms, `${kind} ${event.agent ?? event.peer}`, event);
    if (kind !== 'approval-asked' && kind !== 'message-held') return;
    const asked = peer.approvals.list().find(({ id }) => id === event.id);
    if (asked !== undefined) notify({ id: asked.id, kind: 'approval', text: asked.question });
  }

  function seeCall(call: EndedCall): void {
    metrics.seeCall(call);
    if (spans === undefined || call.trace === undefined) return;
    const [, traceId = '', spanId = '', flags = ''] = call.trace.split('-');
    if ((Number.parseInt(flags, 16) & 1) === 0) return;
    spans.write({
      name: `call ${call.skill}`,
      traceId,
      spanId,
      parentId: call.parentSpan,
      isCall: true,
      fromMs: call.atMs,
      toMs: clock.nowMs(),
      error: call.end === 'ok' ? undefined : call.end,
      attributes: {
        'rpc.system': 'ampmesh',
        'rpc.method': call.skill,
        'rpc.service': peer.nameOfAgent(call.worker),
        'ampmesh.caller': peer.nameOfAgent(call.caller),
      },
    });
  }

  function flush(isFinal = false): void {
    try {
      journal.flush();
      work.flush(isFinal);
    } catch (error) {
      init.onFatal(error);
    }
  }

  function look(): void {
    if (stopped.signal.aborted) return;
    flush();
    traces?.look();
    for (const { node, name } of parts.transport.links.neighbours()) {
      if (name === undefined) continue;
      // A node states its name only after it has connected.
      if (nodeNames.get(node) !== name) parts.peer.events.note({ kind: 'peer-named', peer: node, name });
      remember(nodeNames, node, name);
    }
    clock.setTimer(clock.nowMs() + lookMs, look);
  }

  parts.maintenance.onExpiry((beforeMs) => journal.dropBefore(beforeMs));
  const endings = [
    peer.events.watch(seeEvent),
    peer.calls.watch(seeCall),
    peer.trail.watch((message, way) => {
      metrics.seeMessage(message, way === 'sent');
      if (way === 'sent') work.seeSent(message);
      const job = journal.seeMessage(message, way === 'sent');
      if (job !== undefined && way === 'sent') traces?.seeSent(job, message);
    }),
  ];
  peer.calls.onServed = work.seeServed;
  peer.keeping.keyed.onEnded = (call) => {
    work.seeKeyed(call);
    seeCall({ ...call, caller: call.caller as Did, worker: call.worker as Did, deadlineAt: Infinity });
  };
  peer.keeping.keyed.onApproval = ({ id, question }) => notify({ id, kind: 'approval', text: question });
  look();

  return {
    peer,
    store,
    mesh,
    journal,
    work,
    notify,
    nodeNames,
    /** Adds the known name beside each DID of an event, such as `peerName` beside `peer`. */
    withNames(event: MeshEvent): MeshEvent {
      const names = ['peer', 'leader', 'agent', 'from', 'to', 'receiver', 'author'].flatMap((field) => {
        const did = event[field];
        if (typeof did !== 'string') return [];
        const name = nodeNames.get(did) ?? parts.mesh.nameOf(did) ?? parts.peer.nameOfAgent(did as Did);
        return name === undefined || name === event.name ? [] : [[`${field}Name`, name]];
      });
      return names.length === 0 ? event : { ...Object.fromEntries(names), ...event };
    },
    alarms,
    problems: () => parts.maintenance.status().problems,
    async close(): Promise<void> {
      for (const end of endings) end();
      flush(true);
      traces?.stop();
      await spans?.close();
      stopped.abort();
    },
  };
}

function remember<Value>(map: Map<string, Value>, key: string, value: Value): void {
  map.set(key, value);
  evictOldest(map, rememberedMax);
}
