/**
 * Exports each job as one OpenTelemetry trace across all nodes. Each node emits spans for its own agents. All ids are
 * derived from the request's id, so the spans link up without extra traffic. Question and answer texts are never
 * exported.
 */
import { hash } from 'node:crypto';
import type { GraphAnswer } from '../../crdt/index.ts';
import type { Envelope } from '../../protocol/messages.ts';
import type { SlotUsage } from '../../protocol/models/model-slots.ts';
import type { MeshEvent } from '../runtime/core/index.ts';
import type { MeshPeer } from '../runtime/mesh-peer.ts';
import type { JobHead, JobJournal } from './job-journal.ts';
import { sumSpent } from './job-record.ts';
import type { FinishedSpan } from './span-writer.ts';

interface ModelCallEvent extends SlotUsage {
  readonly agent: string;
  readonly name: string;
  readonly waitedMs: number;
  readonly tookMs: number;
}

/** The time span of one local agent's work on a job, from its first step to its last. */
interface AgentSpan {
  readonly name: string;
  readonly fromMs: number;
  toMs: number;
}

/** How long a finished job is still watched, because its claims may become facts later. A heuristic value. */
const afterMs = 60_000;
const spanIdOf = (...names: string[]) => hash('sha256', names.join(' ')).slice(0, 16);

/** Returns the job's trace id and parent span id, using the caller's trace context if there is one. */
function placeOf({ id, trace }: { readonly id: string; readonly trace?: string | undefined }) {
  const [, traceId, parentId] = /^\w\w-([0-9a-f]{32})-([0-9a-f]{16})-/.exec(trace ?? '') ?? [];
  const own = id.replaceAll('-', '');
  return {
    traceId: traceId ?? (/^[0-9a-f]{32}$/.test(own) ? own : hash('sha256', id).slice(0, 32)),
    parentId,
  };
}

export function traceJobs(peer: MeshPeer, journal: JobJournal, write: (span: FinishedSpan) => void) {
  const stints = new Map<JobHead, Map<string, AgentSpan>>();
  /** For jobs requested on this node: the facts that already have a span. */
  const facts = new Map<JobHead, Set<string>>();
  const rootOf = (job: JobHead) => spanIdOf(job.id, 'job');
  const stintId = (job: JobHead, agent: string, { fromMs }: AgentSpan) =>
    spanIdOf(job.id, peer.self, agent, String(fromMs));

  /** Returns the trace id and parent span for one step of an agent. */
  function under(job: JobHead, agent: string, step: AgentSpan) {
    const { traceId } = placeOf(job);
    if (agent === job.asker || job.end !== undefined) return { traceId, parentId: rootOf(job) };
    const open = stints.get(job) ?? new Map<string, AgentSpan>();
    const stint = open.get(agent) ?? step;
    stint.toMs = step.toMs;
    stints.set(job, open.set(agent, stint));
    return { traceId, parentId: stintId(job, agent, stint) };
  }

  function endStints(job: JobHead): void {
    for (const [agent, stint] of stints.get(job) ?? []) {
      write({
        ...stint,
        ...placeOf(job),
        name: `invoke_agent ${stint.name}`,
        spanId: stintId(job, agent, stint),
        parentId: rootOf(job),
        attributes: {
          'gen_ai.operation.name': 'invoke_agent',
          'gen_ai.agent.id': agent,
          'gen_ai.agent.name': stint.name,
          'gen_ai.conversation.id': job.id,
        },
      });
    }
    stints.delete(job);
  }

  function writeRoot(job: JobHead): void {
    if (job.end === undefined) return;
    const { tokens, cost } = sumSpent(Object.values(job.spent));
    write({
      ...placeOf(job),
      name: 'ask',
      spanId: rootOf(job),
      fromMs: job.at,
      toMs: job.end.at,
      attributes: {
        'gen_ai.conversation.id': job.id,
        'ampmesh.job.end': job.end.how,
        'ampmesh.job.tokens': tokens,
        'ampmesh.job.cost': cost,
      },
      error: ['complete', 'needs-input'].includes(job.end.how) ? undefined : job.end.how,
    });
  }

  function writeFacts(job: JobHead, told: Set<string>): void {
    if (job.space === undefined) return;
    const found = peer.memory.look('graph', { space: job.space, statuses: ['fact'] }, undefined, 1_000);
    for (const { id, at, support } of found.ok ? (found.value.items as GraphAnswer[]) : []) {
      if (told.has(id)) continue;
      told.add(id);
      write({
        ...placeOf(job),
        name: 'verify claim',
        spanId: spanIdOf(job.id, id),
        parentId: rootOf(job),
        fromMs: at,
        toMs: peer.nowMs(),
        attributes: {
          'ampmesh.claim.id': id,
          'ampmesh.claim.status': 'fact',
          'ampmesh.claim.support': support,
        },
      });
    }
  }

  return {
    /** Emits the span for a message that a local agent sent. */
    seeSent(job: JobHead, message: Envelope): void {
      const { type, id, from, name = from, at } = message;
      if (job.isAskedHere && job.end === undefined && !facts.has(job)) facts.set(job, new Set());
      // The requester has moved here because its first node is gone.
      if (type === 'dissolve' && from === job.asker && !job.isAskedHere) writeRoot(job);
      if (type === 'progress') return;
      const causes = [message.parent ?? [], ('references' in message && message.references) || []].flat();
      write({
        ...under(job, from, { name, fromMs: at, toMs: at }),
        name: type,
        spanId: spanIdOf(id),
        fromMs: at,
        toMs: at,
        links: causes.map((cause) => spanIdOf(cause)),
        attributes: { 'ampmesh.message.id': id, 'gen_ai.agent.name': name },
        error: type === 'failure' ? 'failure' : undefined,
      });
    },
    seeEvent(event: MeshEvent): void {
      if (event.kind !== 'model-call') return;
      const call = event as MeshEvent & ModelCallEvent;
      const { name, model, tokens, written } = call;
      const spanId = spanIdOf(peer.self, String(event.seq));
      const times = { fromMs: event.atMs - call.tookMs, toMs: event.atMs };
      const job = journal.find(call.work);
      write({
        ...(job === undefined
          ? placeOf({ id: call.work ?? spanId, trace: call.trace })
          : under(job, call.agent, { name, ...times })),
        ...times,
        name: `chat ${model}`,
        spanId,
        isCall: true,
        attributes: {
          'gen_ai.operation.name': 'chat',
          'gen_ai.request.model': model,
          'gen_ai.agent.name': name,
          'gen_ai.usage.input_tokens': written === undefined ? undefined : Math.max(0, tokens - written),
          'gen_ai.usage.output_tokens': written,
          'ampmesh.tokens': tokens,
          'ampmesh.cost': call.cost,
          'ampmesh.slot.waited_ms': call.waitedMs,
        },
        error: call.isFailed ? '_OTHER' : undefined,
      });
    },
    seeEnd(job: JobHead): void {
      endStints(job);
      if (job.isAskedHere) writeRoot(job);
    },
    /** Emits pending spans and drops finished jobs. Call it once per second. */
    look(): void {
      for (const job of stints.keys()) if (journal.find(job.id) === undefined) endStints(job);
      for (const [job, told] of facts) {
        writeFacts(job, told);
        const isOver = job.end !== undefined && peer.nowMs() - job.lastAt > afterMs;
        if (isOver || journal.find(job.id) === undefined) facts.delete(job);
      }
    },
    stop(): void {
      for (const job of stints.keys()) endStints(job);
    },
  };
}
