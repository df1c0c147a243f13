/** Writes that several tests need. */
import { type AgingMesh, sleep, type Visitor } from './aging-mesh.ts';

export const japanese = 'ポンプ点検'.repeat(100);
export const valveIs = (value: unknown) => ({ subject: 'valve', predicate: 'state', value });
const pages = Array.from({ length: 40 }, (_, at) => `page${at}`);

export async function repeat(count: number, work: (at: number) => Promise<unknown>): Promise<void> {
  for (let at = 0; at < count; at++) await work(at);
}

/** By default, enough for one compaction at the real thresholds. */
export async function tick({ memory }: Pick<Visitor, 'memory'>, count = 1_100): Promise<void> {
  await repeat(count, () => memory.counter('ticks').add(1));
  await sleep(3_000);
}

export async function fillPages(
  { memory }: Pick<Visitor, 'memory'>,
  value: string | number[] = japanese,
): Promise<void> {
  for (const page of pages) await memory.register(page).set(value);
}

export function countPages(mesh: AgingMesh, node: number): number {
  return pages.filter((page) => mesh.space(node).classic.register(page) !== undefined).length;
}
