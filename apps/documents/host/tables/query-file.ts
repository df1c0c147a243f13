/** Runs a query over one table in a process of its own, so that no query can block the owner or exhaust its memory. */

import { fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { extname, join } from 'node:path';
import type { MaskInit } from '../../../host/release/credentials.ts';
import type { QueryRequest, TableResult } from '../../client/index.ts';

interface OwnQuery extends QueryRequest {
  /** If set, credentials are masked before the table is loaded. */
  readonly mask?: MaskInit | undefined;
}

export interface TableQuery extends OwnQuery {
  readonly path: string;
  /** An empty folder, which is removed afterwards. */
  readonly scratch: string;
}

export type TableReply = { readonly result: TableResult } | { readonly problem: string };

const timeMsMax = 30_000;
const waitingMax = 8;

let queue: Promise<unknown> = Promise.resolve();
let waitingCount = 0;

/** `file` is a path, or the content of `request.file`. Queries run one at a time. @throws Error whose message tells the caller what to change */
export function queryFile(file: string | Uint8Array, request: OwnQuery): Promise<TableResult> {
  if (waitingCount >= waitingMax) return Promise.reject(new Error('it is busy with other queries'));
  waitingCount += 1;
  const result = queue.then(() => queryInScratch(file, request)).finally(() => waitingCount--);
  queue = Promise.allSettled([result]);
  return result;
}

async function queryInScratch(file: string | Uint8Array, request: OwnQuery): Promise<TableResult> {
  const scratch = await mkdtemp(join(tmpdir(), 'ampmesh-table-'));
  try {
    const path = typeof file === 'string' ? file : join(scratch, `attached${extname(request.file)}`);
    if (typeof file !== 'string') await writeFile(path, file);
    return await runProcess({ ...request, path, scratch });
  } finally {
    await rm(scratch, { recursive: true, force: true });
  }
}

async function runProcess(query: TableQuery): Promise<TableResult> {
  const program = new URL(`./query-worker${extname(import.meta.url)}`, import.meta.url);
  const child = fork(program, {
    // Loading its code is most of a small query's time.
    env: { NODE_COMPILE_CACHE: process.env.NODE_COMPILE_CACHE ?? join(tmpdir(), 'node-compile-cache') },
    execArgv: [],
    stdio: 'ignore',
    timeout: timeMsMax,
    killSignal: 'SIGKILL',
  });
  let reply: TableReply | undefined;
  child.once('message', (message: TableReply) => {
    reply = message;
    child.kill('SIGKILL');
  });
  child.send(query);
  await once(child, 'close');
  if (reply === undefined)
    throw new Error(`the query was stopped: it may take ${timeMsMax / 1_000} s and 1 GB`);
  if ('problem' in reply)
    throw new Error(reply.problem.replaceAll(query.path, query.file).replaceAll(query.scratch, ''));
  return reply.result;
}
