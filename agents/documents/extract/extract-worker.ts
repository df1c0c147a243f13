/** The thread behind `extractDocument`. */
import { parentPort } from 'node:worker_threads';
import type { ExtractRequest } from './extracted.ts';
import { readFile } from './read-file.ts';

parentPort!.on('message', async (request: ExtractRequest) =>
  parentPort!.postMessage(await readFile(request)),
);
