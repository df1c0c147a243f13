import { expect, onTestFinished, test, vi } from 'vitest';
import type { ModelServer } from '../../protocol/models/shared-models.ts';
import { partial } from '../../test/harness/partial.ts';
import type { ModelService } from '../llm-scheduler/index.ts';
import { type EngineLoad, EngineSlots, readGauges, SlotEstimate } from './engine-slots.ts';

test.each([
  [
    'vLLM with two engines',
    [
      'vllm:num_requests_running{engine="0"} 3.0',
      'vllm:num_requests_running{engine="1"} 4.0',
      'vllm:num_requests_waiting{engine="0"} 2.0',
      'vllm:kv_cache_usage_perc{engine="0"} 0.25',
      'vllm:kv_cache_usage_perc{engine="1"} 0.5',
    ],
  ],
  [
    'an older vLLM',
    ['vllm:num_requests_running 7', 'vllm:num_requests_waiting 2', 'vllm:gpu_cache_usage_perc 0.5'],
  ],
  [
    'SGLang',
    [
      'sglang:num_running_reqs{tp_rank="0"} 7',
      'sglang:num_queue_reqs{tp_rank="0"} 2',
      'sglang:token_usage 5e-1',
    ],
  ],
  [
    'the loads of SGLang',
    ['sglang_num_running_reqs 7', 'sglang_num_waiting_reqs 2', 'sglang_token_usage 0.5'],
  ],
])('it reads the gauges of %s', (_, lines) => {
  const text = ['# HELP vllm:num_requests_running 9', 'vllm:num_requests_waiting_by_reason 9', ...lines].join(
    '\n',
  );
  expect(readGauges(text)).toEqual({ running: 7, waiting: 2, usage: 0.5 });
});

test.each([
  [['vllm:generation_tokens_total{engine="0"} 30.0', 'vllm:generation_tokens_total{engine="1"} 4.0'], 34],
  [
    [
      'sglang:realtime_tokens_total{mode="decode",tp_rank="0"} 34',
      'sglang:realtime_tokens_total{mode="prefill_compute",tp_rank="0"} 900',
    ],
    34,
  ],
  [['sglang:generation_tokens_total 34'], undefined],
])('the counters %j show %s tokens written so far', (lines, written) => {
  expect(readGauges(['vllm:num_requests_running 1', ...lines].join('\n'))!.written).toBe(written);
});

test('written slots stay, although the gauges are read', async () => {
  vi.useFakeTimers();
  let written = 0;
  vi.stubGlobal('fetch', async () => {
    written += 30;
    return { text: async () => `vllm:num_requests_running 1\nvllm:generation_tokens_total ${written}` };
  });
  onTestFinished(() => void vi.useRealTimers().unstubAllGlobals());

  const setSlots = vi.fn();
  const engines = new EngineSlots(
    partial<ModelService>({ setSlots, loadOf: () => ({ running: 1, slots: 7 }) }),
  );
  const url = 'http://127.0.0.1/v1';
  await engines.add(partial<ModelServer>({ url, slots: 7 }));
  engines.follow(url);
  await vi.advanceTimersByTimeAsync(2_000);

  expect(engines.progressOf(url)!.isKnown).toBe(true);
  expect(engines.slotsOf(url)).toBe(7);
  engines.remove(url);
  expect(setSlots).not.toHaveBeenCalled();
});

test('another server has no gauges', () => {
  expect(readGauges('llamacpp:requests_processing 3')).toBeUndefined();
});

function settle(read: (slots: number) => EngineLoad, seconds = 600): number {
  const estimate = new SlotEstimate();
  for (let second = 0; second < seconds; second++) estimate.note(read(estimate.slots));
  return estimate.slots;
}

const withRoomFor = (calls: number) => (running: number) => ({ running, waiting: 0, usage: running / calls });

test.each([
  [2, 4],
  [20, 14],
  [200, 140],
  [9_000, 1_000],
])('a cache with room for %i calls gets %i slots', (calls, slots) => {
  expect(settle(withRoomFor(calls))).toBe(slots);
});

test('slots fall within seconds, and rise slowly', () => {
  expect(settle(withRoomFor(10), 15)).toBeLessThanOrEqual(8);
  expect(settle(withRoomFor(200), 15)).toBeLessThan(36);
});

test('a server that runs only 64 calls gets few more', () => {
  const slots = settle((given) => ({
    running: Math.min(64, given),
    waiting: Math.max(0, given - 64),
    usage: 0.1,
  }));
  expect(slots).toBeGreaterThanOrEqual(64);
  expect(slots).toBeLessThan(80);
});

test.each([0, 3])('%i calls add no slot', (running) => {
  expect(settle(() => ({ running, waiting: 0, usage: 0.001 }))).toBe(new SlotEstimate().slots);
});
