/** The thread behind `extractDocument`. It asks the main thread to run programs, so that they can always be stopped. */
import { once } from 'node:events';
import { parentPort } from 'node:worker_threads';
import type { ExtractRequest, RunTool } from './extracted.ts';
import { readFile } from './read-file.ts';

const port = parentPort!;

const runTool: RunTool = async (call) => {
  port.postMessage(call);
  return (await once(port, 'message'))[0];
};

port.on('message', async (message: ExtractRequest | Awaited<ReturnType<RunTool>>) => {
  if ('name' in message) port.postMessage(await readFile(message, runTool));
});
