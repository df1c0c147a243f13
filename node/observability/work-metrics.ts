/**
 * Prometheus metrics for jobs, tasks and delivery. Only the requester's node counts work, so sums over nodes are
 * correct.
 */

import { Counter, Gauge, Histogram, type Registry } from 'prom-client';
import type { Envelope } from '../../protocol/messages.ts';
import type { MeshEvent } from '../runtime/core/index.ts';
import type { MeshPeer } from '../runtime/mesh-peer.ts';
import type { EndedCall } from '../runtime/messaging/index.ts';
import type { JobHead } from './job-journal.ts';

const jobEnds = [
  'complete',
  'incomplete',
  'needs-input',
  'deadline',
  'budget',
  'asker',
  'no-team',
  'abandoned',
  'other',
];
const taskEnds = ['result', 'failure', 'decline'];
const buckets = [0.005, 0.025, 0.1, 0.25, 1, 2.5, 10, 30, 120, 600, 3_600];
/** Number of unanswered awards tracked in each of two cache generations. A heuristic value. */
const awardsMax = 10_000;
const labelsMax = 200;

export function createWorkMetrics(registry: Registry, peer: MeshPeer) {
  const named = (name: string, help: string) => ({ name: `ampmesh_${name}`, help, registers: [registry] });
  const seconds = (name: string, help: string) =>
    new Histogram({ ...named(`${name}_seconds`, help), buckets });
  const total = (name: string, help: string) => new Counter(named(`${name}_total`, help));
  /**
   * Creates a counter with every label at zero, because PromQL's `increase` misses the first increment of a new series.
   */
  function byEnd(name: string, help: string, ends: readonly string[]) {
    const counter = new Counter({ ...named(`${name}_total`, help), labelNames: ['end'] });
    for (const end of ends) counter.inc({ end }, 0);
    return counter;
  }

  const jobs = byEnd('jobs', 'Jobs requested at this node, by outcome.', jobEnds);
  const jobSeconds = seconds('job', 'Time from the request to the end of a job.');
  const tasks = byEnd('tasks', 'Tasks awarded at this node, by outcome.', taskEnds);
  const taskSeconds = seconds('task', 'Time from an award to its result.');
  const retries = total('task_retries', 'Tasks that were awarded again.');
  const handoffs = total('handoffs', 'Tasks that agents of this node handed off.');
  const sent = total('messages_sent', 'Messages that agents of this node sent.');
  const undelivered = total('messages_dead', 'Messages that became dead letters.');
  const deliverySeconds = seconds(
    'delivery',
    "Time from a sender at another node to a mailbox here, by both machines' clocks.",
  );
  const modelSeconds = seconds('model_latency', 'Duration of one LLM call.');
  new Gauge({
    ...named('approvals_waiting', 'Questions that wait for a person.'),
    collect() {
      this.set(peer.approvals.list().filter(({ answer }) => answer === undefined).length);
    },
  });
  for (const kind of ['calls', 'tokens', 'cost'] as const) {
    new Counter({
      ...named(`agent_llm_${kind}_total`, `The LLM ${kind} of the handlers of an agent at this node.`),
      labelNames: ['agent'],
      collect() {
        this.reset();
        for (const { name, llmUse } of peer.local.list()) if (llmUse) this.inc({ agent: name }, llmUse[kind]);
      },
    });
  }
  const calls = new Counter({
    ...named('calls_total', 'Calls made at this node, by skill and outcome.'),
    labelNames: ['skill', 'end'],
  });
  const callSeconds = new Histogram({
    ...named('call_seconds', 'Time from a call to its reply.'),
    buckets,
    labelNames: ['skill'],
  });
  const skills = new Set<string>();
  const callEnds = new Set<string>();
  /** Agents choose these names, so their number needs a limit. */
  const bounded = (known: Set<string>, name: string) =>
    known.has(name) || (known.size < labelsMax && known.add(name)) ? name : 'other';
  let awards = new Map<string, number>();
  let olderAwards = new Map<string, number>();

  function endTask(key: string, end: string): void {
    const atMs = awards.get(key) ?? olderAwards.get(key);
    if (atMs === undefined) return;
    awards.delete(key);
    olderAwards.delete(key);
    tasks.inc({ end });
    taskSeconds.observe((peer.nowMs() - atMs) / 1_000);
  }

  return {
    seeMessage(message: Envelope, isSent: boolean): void {
      if (isSent) sent.inc();
      else deliverySeconds.observe(Math.max(0, peer.nowMs() - message.at) / 1_000);
      if (message.type === 'result' || message.type === 'failure' || message.type === 'decline') {
        endTask(`${message.task} ${message.fencing}`, message.type);
      }
      if (isSent && message.type === 'handoff') handoffs.inc();
      if (!isSent || message.type !== 'award') return;
      if (message.fencing > 1) retries.inc();
      if (awards.size >= awardsMax) {
        olderAwards = awards;
        awards = new Map();
      }
      awards.set(`${message.task} ${message.fencing}`, peer.nowMs());
    },
    seeCall(call: EndedCall): void {
      const skill = bounded(skills, call.skill);
      calls.inc({ skill, end: bounded(callEnds, call.end) });
      callSeconds.observe({ skill }, (peer.nowMs() - call.atMs) / 1_000);
    },
    seeEvent({ kind, tookMs }: MeshEvent): void {
      if (kind === 'dead-letter') undelivered.inc();
      if (kind === 'model-call') modelSeconds.observe(Number(tookMs) / 1_000);
    },
    seeEnd({ isAskedHere, at, end }: JobHead): void {
      if (!isAskedHere || end === undefined) return;
      jobs.inc({ end: jobEnds.includes(end.how) ? end.how : 'other' });
      jobSeconds.observe(Math.max(0, end.at - at) / 1_000);
    },
  };
}
