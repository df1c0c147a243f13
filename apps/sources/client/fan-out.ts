/** Asks the sources of a fleet, machine by machine. */

/** Well below a node's 300 connections, so that none is closed while it waits for a reply. */
const machinesAtOnceMax = 128;

/**
 * Returns the results in the order of `sources`. The requests to one machine start in the same turn of the event loop,
 * so the node sends them in one packet.
 */
export async function fanOut<Source, Result>(
  sources: readonly Source[],
  machineOf: (source: Source) => string | undefined,
  ask: (source: Source) => Promise<Result>,
): Promise<Result[]> {
  const results = new Map<Source, Result>();
  const machines = Map.groupBy(sources, machineOf);
  const waiting = machines.values();

  async function work(): Promise<void> {
    for (const own of waiting) {
      await Promise.all(own.map(async (source) => results.set(source, await ask(source))));
    }
  }
  await Promise.all(Array.from({ length: Math.min(machinesAtOnceMax, machines.size) }, work));
  return sources.map((source) => results.get(source) as Result);
}
