/** The time until a chat has its first token, before the batch and beside it. */
import { medianOf } from '../../../analysis/statistics.ts';
import type { TestMesh } from '../../../testing/index.ts';
import type { Trial } from './jobs.ts';
import { type MeshInit, toText } from './run-on-mesh.ts';

const chatCount = 100;
const promptTokens = 1_000;

export function timeChats({ seconds }: Trial) {
  const times = { idle: [] as number[], busy: [] as number[] };

  /** A reply of one token takes as long as the first of a stream. */
  async function chat(mesh: TestMesh, list: number[], overMs: number): Promise<void> {
    const chats = Array.from({ length: chatCount }, async (_, at) => {
      await mesh.sleep((overMs * at) / chatCount);
      const askedAtMs = Date.now();
      await mesh.user.llm(toText(`1 token at ${askedAtMs}.`, promptTokens));
      list.push(Date.now() - askedAtMs);
    });
    await Promise.all(chats);
  }

  const hooks: Omit<MeshInit, 'dialogueCount'> = {
    before: (mesh) => chat(mesh, times.idle, 20_000),
    async beside(mesh) {
      const halfMs = 500 * seconds;
      await mesh.sleep(halfMs);
      await chat(mesh, times.busy, halfMs);
    },
  };
  return { hooks, read: () => ({ idleMs: medianOf(times.idle), busyMs: medianOf(times.busy) }) };
}
