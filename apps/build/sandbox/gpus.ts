/** The GPUs that an owner allows. Each serves one command at a time. */
import { existsSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { AmpError } from '../../../protocol/errors.ts';

export interface Gpu {
  /** The GPU's device file, and the device files that all GPUs of its driver share. */
  readonly devices: readonly string[];
  /** Selects it for a command outside the sandbox, which sees all devices. */
  readonly env: Readonly<Record<string, string>>;
}

export type GpuPool = ReturnType<typeof openGpus>;

/** Relative to the folder of a GPU's device file. AMD's are in /dev/dri. */
const sharedDevices = { nvidia: ['nvidiactl', 'nvidia-uvm', 'nvidia-uvm-tools'], other: ['../kfd'] };

function findGpu(name: string): Gpu {
  const device = /^\d+$/.test(name) ? `/dev/nvidia${name}` : resolve(name);
  const [file, index] = /^(?:nvidia(\d+)|renderD\d+)$/.exec(basename(device)) ?? [];
  if (file === undefined || !existsSync(device)) {
    throw new AmpError(
      'AMP-1502',
      `There is no GPU ${device}.`,
      {},
      undefined,
      'Give the number of a /dev/nvidia file, or a path such as /dev/dri/renderD128.',
    );
  }
  const shared = sharedDevices[index === undefined ? 'other' : 'nvidia'].map((vendor) =>
    join(dirname(device), vendor),
  );
  return {
    devices: [device, ...shared],
    env: index === undefined ? {} : { CUDA_DEVICE_ORDER: 'PCI_BUS_ID', CUDA_VISIBLE_DEVICES: index },
  };
}

/** @throws AmpError AMP-1502 for a device that does not exist */
export function openGpus(names: readonly string[]) {
  const free = [...new Map(names.map(findGpu).map((gpu) => [gpu.devices[0], gpu])).values()];
  const waiting = new Set<(gpu: Gpu) => void>();
  const take = (signal: AbortSignal) =>
    new Promise<Gpu>((resolve, reject) => {
      const abort = () => waiting.delete(receive) && reject(signal.reason);
      function receive(gpu: Gpu): void {
        signal.removeEventListener('abort', abort);
        resolve(gpu);
      }
      waiting.add(receive);
      signal.addEventListener('abort', abort, { once: true });
    });
  return {
    count: free.length,
    /** Waits for a free GPU. @throws the reason of `signal` */
    async use<Result>(signal: AbortSignal, run: (gpu: Gpu) => Promise<Result>): Promise<Result> {
      signal.throwIfAborted();
      const gpu = free.shift() ?? (await take(signal));
      try {
        return await run(gpu);
      } finally {
        const [next] = waiting;
        if (next !== undefined && waiting.delete(next)) next(gpu);
        else free.push(gpu);
      }
    },
  };
}
