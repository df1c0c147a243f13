/** The thread behind `extractDocument`. It asks the main thread to run programs, so that they can always be stopped. */
import { once } from 'node:events';
import { constants, getPriority, setPriority } from 'node:os';
import { workerData as isLowPriority, parentPort } from 'node:worker_threads';
import type { ExtractRequest, RunTool } from './extracted.ts';
import { readFile } from './read-file.ts';

const port = parentPort!;
// On Linux this lowers only this thread, and elsewhere the whole process.
if (isLowPriority === true) setPriority(Math.max(getPriority(), constants.priority.PRIORITY_BELOW_NORMAL));

const runTool: RunTool = async (call) => {
  port.postMessage(call);
  return (await once(port, 'message'))[0];
};

port.on('message', async (message: ExtractRequest | Awaited<ReturnType<RunTool>>) => {
  if ('name' in message) port.postMessage(await readFile(message, runTool));
});
