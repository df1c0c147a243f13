/** Prometheus metrics for LLM calls, by agent and model. */
import { Counter, type Registry } from 'prom-client';
import type { SlotUsage } from '../../protocol/models/model-slots.ts';

interface CountedCall extends SlotUsage {
  readonly name: string;
  readonly waitedMs: number;
  readonly tookMs: number;
}

/** Label cardinality limit, since agents choose the names. Further pairs of agent and model count as `other`. */
const seriesMax = 1_000;

const figures: readonly (readonly [name: string, help: string, read: (call: CountedCall) => number])[] = [
  ['calls', 'Calls to models.', () => 1],
  ['errors', 'Those that failed.', (call) => Number(call.isFailed)],
  ['tokens', 'Tokens read and written, as agents report them.', (call) => call.tokens],
  ['cost', 'The cost of LLM calls, as agents report it.', (call) => call.cost],
  ['call_seconds', 'Time spent holding a slot.', (call) => call.tookMs / 1_000],
  ['wait_seconds', 'Time waited for a slot.', (call) => call.waitedMs / 1_000],
];

export function createModelMetrics(registry: Registry): (call: CountedCall) => void {
  const shared = { labelNames: ['agent', 'model'], registers: [registry] };
  const counters = figures.map(([name, help, read]) => ({
    counter: new Counter({ name: `ampmesh_model_${name}_total`, help, ...shared }),
    read,
  }));
  const series = new Set<string>();
  return (call) => {
    const own = { agent: call.name, model: call.model.slice(0, 100) };
    if (series.size < seriesMax) series.add(JSON.stringify(own));
    const labels = series.has(JSON.stringify(own)) ? own : { agent: 'other', model: 'other' };
    for (const { counter, read } of counters) counter.inc(labels, read(call));
  };
}
