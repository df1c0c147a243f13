/** Parses a node's settings for LLM scheduling and machine resources. */
import { AmpError } from '../../protocol/errors.ts';
import { endpointOf } from '../../protocol/models/model-slots.ts';
import type { CallOrder } from './call-queue.ts';

export interface ModelSettings {
  /** Concurrency limit per LLM server: `N` for every server, or `URL=N` for one. @default 4 for each */
  readonly modelSlots?: readonly string[];
  /** @default 'priority' */
  readonly modelOrder?: CallOrder;
  /** Resources that this machine offers to agents, such as `gpu-memory=24GB`, `model=qwen3` or `tool=ffmpeg`. */
  readonly has?: readonly string[];
}

export interface MachineResources {
  readonly gpuMemoryMiB: number;
  readonly models: readonly string[];
  readonly tools: readonly string[];
}

export interface ModelRules {
  slotsOf(endpoint: string): number;
  /** Whether the setting names this server. */
  names(endpoint: string): boolean;
  readonly order: CallOrder;
  readonly has: MachineResources;
}

/** Heuristic: a server on one GPU handles about this many requests concurrently. */
const slotsDefault = 4;

/** @throws AmpError AMP-1501 */
export function readModelSettings({ modelSlots = [], modelOrder, has = [] }: ModelSettings): ModelRules {
  const slots = new Map<string, number>();
  for (const said of modelSlots) {
    const [, url = '', count] = /^(?:(https?:\/\/.+)=)?([1-9]\d{0,5})$/.exec(said) ?? [];
    if (count === undefined) throw wrong('modelSlots', said, 'a number from 1, or URL=NUMBER');
    slots.set(endpointOf(url), Number(count));
  }
  return {
    slotsOf: (endpoint) => slots.get(endpoint) ?? slots.get('') ?? slotsDefault,
    names: (endpoint) => slots.has(endpoint),
    order: modelOrder ?? 'priority',
    has: readResources(has),
  };
}

function readResources(has: readonly string[]): MachineResources {
  const models: string[] = [];
  const tools: string[] = [];
  let gpuMemoryMiB = 0;
  for (const said of has) {
    const [, kind, value = ''] = /^([\w-]+)=(.+)$/.exec(said) ?? [];
    const memory = kind === 'gpu-memory' ? readGpuMemory(value) : undefined;
    if (memory !== undefined) {
      gpuMemoryMiB = memory;
    } else if (kind === 'model') {
      models.push(value);
    } else if (kind === 'tool') {
      tools.push(value);
    } else {
      throw wrong(
        'has',
        said,
        'gpu-memory=24GB, model=NAME or tool=NAME (for labels, use the setting labels)',
      );
    }
  }
  return { gpuMemoryMiB, models, tools };
}

/** Converts a size such as `24GB` or `512 MiB` to MiB. As with GPU vendors, 1 GB means 1,024 MiB. */
export function readGpuMemory(text: string): number | undefined {
  const [, amount, unit] = /^(\d{1,6}(?:\.\d+)?) ?([GM])I?B$/.exec(text.toUpperCase()) ?? [];
  const mibPerUnit = unit === 'G' ? 1_024 : 1;
  return amount === undefined ? undefined : Math.round(Number(amount) * mibPerUnit);
}

function wrong(name: string, said: string, form: string): AmpError {
  return new AmpError('AMP-1501', `The setting ${name} takes ${form}, not "${said}".`, { name });
}
