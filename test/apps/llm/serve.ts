/**
 * The scripted model server from a command line, until Ctrl-C: `node test/apps/llm/serve.ts --port 11434 --slow 20`.
 * Its first line is the address that an agent's file names; `GET /calls` beside it shows what it was asked.
 */
import { parseArgs } from 'node:util';
import { listManners, startModelServer } from '../../harness/model-server.ts';

const { values } = parseArgs({
  options: {
    port: { type: 'string', default: '0' },
    /** Seconds that the slow model takes. */
    slow: { type: 'string', default: '20' },
    'retry-after': { type: 'string', default: '5' },
  },
});
const server = await startModelServer({
  port: Number(values.port),
  slowMs: Number(values.slow) * 1_000,
  retryAfterSeconds: Number(values['retry-after']),
});
console.log(server.url);
console.error(`models: ${listManners()}`);
for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => void server.stop());
