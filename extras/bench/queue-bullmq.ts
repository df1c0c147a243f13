/** The baseline of `bench queue`: BullMQ on a dedicated Redis that fsyncs each write and stores each result. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';

export interface QueueLoad {
  readonly name: string;
  readonly workerCount: number;
  readonly concurrency: number;
  readonly values: readonly object[];
}

/** The name is computed so that the bundler does not include BullMQ in the package. */
const library = ['bullmq'].join();
const batchSize = 500;

/** `undefined` where BullMQ or Redis is not installed. */
export async function openBullmq(folder: string) {
  const bullmq: typeof import('bullmq') | undefined = await import(library).catch(() => undefined);
  if (bullmq === undefined) return undefined;
  const connection = { path: join(folder, 'redis.sock') };
  const durable = ['--appendonly', 'yes', '--appendfsync', 'always', '--save', ''];
  const redis = spawn('redis-server', [
    '--port',
    '0',
    '--unixsocket',
    connection.path,
    '--dir',
    folder,
    ...durable,
  ]);
  const isReady = await new Promise<boolean>((resolve) => {
    redis.on('error', () => resolve(false)).on('exit', () => resolve(false));
    redis.stdout.on('data', (said) => /ready to accept/i.test(String(said)) && resolve(true));
  });
  if (!isReady) return undefined;
  return {
    async measureMs({ name, workerCount, concurrency, values }: QueueLoad): Promise<number> {
      const done = Promise.withResolvers<void>();
      let count = 0;
      const queue = new bullmq.Queue(name, { connection });
      const workers = Array.from({ length: workerCount }, () =>
        new bullmq.Worker(name, async (job) => job.data, { connection, concurrency })
          .on('completed', () => ++count === values.length && done.resolve())
          .on('error', done.reject),
      );
      await Promise.all([queue, ...workers].map((one) => one.waitUntilReady()));
      const startedAtMs = performance.now();
      for (let at = 0; at < values.length; at += batchSize)
        await queue.addBulk(values.slice(at, at + batchSize).map((data) => ({ name, data })));
      await done.promise;
      const tookMs = performance.now() - startedAtMs;
      await Promise.all([queue, ...workers].map((one) => one.close()));
      return tookMs;
    },
    stop: () => (redis.kill() ? once(redis, 'exit') : undefined),
  };
}
