/** Workers with one place each, and callers that count how their calls end. Time is virtual. */
import { sleep } from '../../../client/connection/index.ts';
import { type AgentDefinition, defineAgent, defineSkill, type Self } from '../../../client.ts';
import { type TestMesh, type TestMeshInit, testMesh } from '../../../testing/index.ts';
import { range } from '../auction/workload.ts';

export { range, sleep };

export const report = defineSkill({
  name: 'report',
  description: 'Writes a long research report',
  llm: 'allow',
});
export const label = defineSkill({ name: 'label', description: 'Labels a ticket', llm: 'allow' });
export const scan = defineSkill({ name: 'scan', description: 'Scans a book', llm: 'allow', stream: true });
export const chat = defineSkill({
  name: 'chat',
  description: 'Holds a conversation',
  state: { name: 'talk', initial: {} },
});
export const hour = { timeoutMs: 3_600_000 };

type Limits = Parameters<typeof report.handle>[1];

export class Scene {
  readonly mesh: TestMesh;
  /** The handlers that have begun, in order. */
  readonly runs: { readonly by: string; readonly input: string }[] = [];

  constructor(mesh: TestMesh) {
    this.mesh = mesh;
  }

  /** An input is a duration in ms, and optionally a number. */
  work =
    (tag?: string) =>
    async (input: string, self: Self, { signal }: { readonly signal: AbortSignal }): Promise<string> => {
      this.runs.push({ by: tag ?? self.name, input });
      await sleep(Number.parseFloat(input), signal);
      return 'ok';
    };

  worker(name: string, { tag, ...limits }: Limits & { readonly tag?: string } = {}): AgentDefinition {
    const skills = [report, label].map((skill) => skill.handle(this.work(tag), limits));
    return defineAgent({ name, concurrency: 1, skills });
  }

  pool(count: number, limits: Limits = {}) {
    return this.mesh.startOn(1, ...range(count, (at) => this.worker(`w${at}`, limits)));
  }

  callers(count: number) {
    return this.mesh.startOn(0, ...range(count, (at) => defineAgent({ name: `c${at}` })));
  }

  /** The runs of each worker. */
  get counts(): Record<string, number> {
    return tally(this.runs.map(({ by }) => by));
  }

  /** The numbers of the inputs, in the order in which they began. */
  get order(): number[] {
    return this.runs.map(({ input }) => Number(input.split(' ')[1]));
  }
}

export function play<Value>(init: TestMeshInit, test: (scene: Scene, mesh: TestMesh) => Promise<Value>) {
  return testMesh({ nodes: 2, roundTripMs: 40, timeLimitMs: 1e7, ...init }, (mesh) =>
    test(new Scene(mesh), mesh),
  );
}

export function tally(names: readonly string[]): Record<string, number> {
  return Object.fromEntries([...Map.groupBy(names, String)].map(([name, all]) => [name, all.length]));
}

/** Counts the outcomes of the calls, and measures their time from now. */
export async function settle(calls: readonly Promise<unknown>[]) {
  const startedAt = Date.now();
  const toOutcome = (call: Promise<unknown>) =>
    call.then(
      () => 'ok',
      (error) => String(error.facts?.outcome ?? error),
    );
  const ends = tally(await Promise.all(calls.map(toOutcome)));
  return { ends, seconds: (Date.now() - startedAt) / 1_000 };
}

export function spaced<Value>(count: number, gapMs: number, call: (at: number) => Promise<Value>) {
  return range(count, (at) => sleep(at * gapMs).then(() => call(at)));
}

/**
 * Passes each frame of a call that an agent sends to `forward`, which may call `send` later or never. It ends with the
 * test mesh, whose sockets it changes.
 */
export function interceptFrames(forward: (frame: string, send: () => void) => void): void {
  const { send } = WebSocket.prototype;
  WebSocket.prototype.send = function (this: WebSocket, data) {
    for (const text of String(data).split('\x1e')) {
      const isFrame = /"type":"call(_(reply|item|ack|cancel|probe|status))?"/.test(text);
      if (isFrame) forward(text, () => send.call(this, text));
      else send.call(this, text);
    }
  };
}
