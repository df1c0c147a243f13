/** Diagnoses an unresponsive worker thread by pausing it in the debugger and reading its stack. */
import { Session } from 'node:inspector';
import type { Worker } from 'node:worker_threads';
import { PlaceFinder, textName } from './places.ts';
import type { BehaviourProgram } from './program.ts';

/** Time limit for the diagnosis. The thread is terminated even if it does not respond. */
const answerMsMax = 5_000;
/** Share of the heap limit above which a thread spends nearly all its time in garbage collection. */
const fullShare = 0.9;

/** Returns the end of an error sentence that says where an agent hangs and, if known, why. */
export async function findHang(worker: Worker, program: BehaviourProgram | undefined): Promise<string> {
  const memory = await inTime(worker.getHeapStatistics());
  const stack = await readStack(worker.threadId);
  const place = program && new PlaceFinder(program).find(stack);
  const at = place === undefined ? '' : ` (${place})`;
  if (memory === undefined || memory.used_heap_size < memory.heap_size_limit * fullShare) {
    return `${at}. Check for an endless loop.`;
  }
  const size = `${(memory.heap_size_limit / 2 ** 30).toFixed(1)} GiB`;
  return `${at} and has filled the memory of its thread (${size}). Use fewer peers, or store less data in the agents.`;
}

function inTime<T>(answer: Promise<T>): Promise<T | undefined> {
  const late = new Promise<undefined>((resolve) => setTimeout(resolve, answerMsMax, undefined).unref());
  return Promise.race([answer.catch(() => undefined), late]);
}

/** The fields of an inspector protocol message that are used here. */
interface Said {
  readonly id?: number;
  readonly method?: string;
  readonly params?: {
    readonly scriptId?: string;
    readonly url?: string;
    readonly callFrames?: readonly {
      readonly location: {
        readonly scriptId: string;
        readonly lineNumber: number;
        readonly columnNumber: number;
      };
    }[];
  };
}

/** Briefly pauses the thread and returns its call stack in the format of `Error.stack`. */
function readStack(threadId: number): Promise<string | undefined> {
  const session = new Session();
  session.connect();
  const urls = new Map<string, string>();
  const paused = new Promise<string>((resolve) => {
    let stack = '';
    const say = (sessionId: string, ...methods: readonly string[]) => {
      for (const method of methods) {
        const message = JSON.stringify({ id: method === 'Debugger.disable' ? lastCall : 1, method });
        session.post('NodeWorker.sendMessageToWorker', { sessionId, message });
      }
    };
    session.on('NodeWorker.attachedToWorker', ({ params: { sessionId, workerInfo } }) => {
      // Match by title, because the inspector's `workerId` is not the thread id.
      if (workerInfo.title.startsWith(`[worker ${threadId}]`)) {
        say(sessionId, 'Debugger.enable', 'Debugger.pause');
      }
    });
    session.on('NodeWorker.receivedMessageFromWorker', ({ params: { sessionId, message } }) => {
      const { id, method, params = {} } = JSON.parse(message) as Said;
      if (method === 'Debugger.scriptParsed') urls.set(params.scriptId!, params.url!);
      if (method === 'Debugger.paused') {
        const places = params.callFrames!.map(({ location: { scriptId, lineNumber, columnNumber } }) =>
          [urls.get(scriptId), lineNumber + 1, columnNumber + 1].join(':'),
        );
        stack = places.filter((place) => place.includes(textName)).join('\n');
        // Resume first, because a thread that is paused in the debugger cannot be terminated.
        say(sessionId, 'Debugger.resume', 'Debugger.disable');
      }
      if (id === lastCall) resolve(stack);
    });
    session.post('NodeWorker.enable', { waitForDebuggerOnStart: false });
  });
  return inTime(paused).finally(() => session.disconnect());
}

/** Id of the last inspector request. Its reply means that the thread has resumed. */
const lastCall = 2;
