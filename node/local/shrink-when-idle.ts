/** Returns the memory of a start or a burst of work to the system. V8 keeps it for as long as any timer fires. */
import { flushCompileCache } from 'node:module';
import { getHeapStatistics } from 'node:v8';
import { releaseFreePages } from '../blobs/collect-buffers.ts';

/** How the service starts its node and its parts, if the state file has `lowMemory`. */
export const lowMemoryLaunch = {
  /** A small young generation. Most other flags would make V8 reject all cached code, also that of Node.js itself. */
  flags: ['--max-semi-space-size=1'],
  /** Without this threshold, glibc keeps the freed buffers of a scan or a transfer. */
  env: { MALLOC_MMAP_THRESHOLD_: '32768' },
} as const;

export const hasLowMemory = () => lowMemoryLaunch.flags.every((flag) => process.execArgv.includes(flag));

/** No event says that a process is idle. */
const checkMs = 10_000;
const idleCpuShare = 0.05;
const growthBytesMin = 8e6;
/** The pause is about 4 ms for each megabyte, and a node must not miss its heartbeats. */
const heapBytesMax = 100e6;

export function shrinkWhenIdle(): void {
  let usage = process.cpuUsage();
  let shrunkBytes = 0;

  setInterval(() => {
    const { user, system } = process.cpuUsage(usage);
    const heap = getHeapStatistics();
    const isIdle = (user + system) / 1_000 < checkMs * idleCpuShare;
    const hasGrown = heap.total_physical_size > shrunkBytes + growthBytesMin;

    if (isIdle && hasGrown && heap.used_heap_size < heapBytesMax) {
      flushCompileCache();
      releaseFreePages();
      shrunkBytes = getHeapStatistics().total_physical_size;
    }
    usage = process.cpuUsage();
  }, checkMs).unref();
}
