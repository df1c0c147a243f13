/** The thread behind `extractDocument`. */
import { parentPort } from 'node:worker_threads';
import { readFile } from './read-file.ts';

parentPort!.on('message', async ({ name, bytes }: { name: string; bytes: Uint8Array }) =>
  parentPort!.postMessage(await readFile(name, bytes)),
);
