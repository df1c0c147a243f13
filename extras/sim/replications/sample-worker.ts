/** A worker thread that runs one seed of one replication at a time and returns the sample. */
import { parentPort } from 'node:worker_threads';
import { answerSample, type SampleTask } from './measure-sample.ts';

parentPort?.on('message', (task: SampleTask) => parentPort?.postMessage(answerSample(task)));
