/** The thread in which one source reads its records. */
import { parentPort } from 'node:worker_threads';
import { type ScanOrder, scanInputs } from './scan-inputs.ts';

parentPort!.on('message', async (order: ScanOrder) => parentPort!.postMessage(await scanInputs(order)));
