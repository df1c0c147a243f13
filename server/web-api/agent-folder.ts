/** The agents' files of the setting `agentFolder`: read, written, started and stopped by the operator. */
import { existsSync, mkdirSync, readdirSync } from 'node:fs';
import { join, resolve } from 'node:path';
import * as z from 'zod';
import { KindPool } from '../../apps/launch/autoscaler/agent-pool.ts';
import { readScalingFile } from '../../apps/launch/autoscaler/scaling-file.ts';
import { readSaved } from '../../apps/llm/agent-file/read-agent-file.ts';
import { reasonOf } from '../../client/connection/index.ts';
import type { IntegrationHost } from '../../node/http/integrations.ts';
import { writePrivateFile } from '../../node/local/private-file.ts';
import { openOwnTokens } from '../../node/own-tokens.ts';
import { AmpError } from '../../protocol/errors.ts';
import type { ShownFile, ShownFiles } from './browser/api-types.ts';

export const fileOrderSchema = z.discriminatedUnion('do', [
  z.object({ do: z.enum(['start', 'stop']) }),
  /** `before` is the text that was edited; none for a new file. */
  z.object({ do: z.literal('save'), text: z.string().max(200_000), before: z.string().optional() }),
]);

const fileName = /^[\p{L}\p{N}][\p{L}\p{N} ._-]{0,63}\.ya?ml$/iu;
const logLinesMax = 20;
const lookMs = 500;

export function openAgentFolder({ agentFolder, agentUrl, data }: IntegrationHost) {
  const folder = agentFolder ? resolve(agentFolder) : undefined;
  const pools = new Map<string, KindPool>();
  const logs = new Map<string, readonly string[]>();
  const textOf = (path: string) => readSaved(path, 'The agent’s file');
  const timer = setInterval(() => {
    for (const pool of pools.values()) {
      pool.look();
      if (pool.count().running === 0 && !pool.isBackingOff) pool.start();
    }
  }, lookMs).unref();

  function show(name: string): ShownFile {
    const pool = pools.get(name);
    let state: 'stopped' | 'running' | 'starting' = 'stopped';
    if (pool !== undefined) state = pool.isReady ? 'running' : 'starting';
    try {
      return { name, state, text: textOf(join(folder!, name)), log: logs.get(name) ?? [] };
    } catch (error) {
      return { name, state, text: '', log: [reasonOf(error)] };
    }
  }

  function start(name: string, path: string): void {
    const httpUrl = new URL(agentUrl).origin.replace('ws', 'http');
    const pool = new KindPool(readScalingFile(path, textOf(path)), {
      nodes: [{ name: 'this node', agentUrl, httpUrl, token: openOwnTokens(data).agentToken }],
      note: (line) => logs.set(name, [...(logs.get(name) ?? []), line.slice(0, 1_000)].slice(-logLinesMax)),
      onVersion: () => undefined,
      hasCapacity: () => true,
    });
    pools.set(name, pool);
  }

  return {
    list(): ShownFiles {
      const names = folder !== undefined && existsSync(folder) ? readdirSync(folder) : [];
      return {
        folder,
        files: [...new Set([...names, ...pools.keys()])].filter((name) => fileName.test(name)).map(show),
      };
    },
    async change(name: string, order: z.infer<typeof fileOrderSchema>): Promise<void> {
      if (folder === undefined) {
        throw new AmpError('AMP-1502', 'Start the node with --agent-folder to manage agents here.');
      }
      if (!fileName.test(name)) {
        throw new AmpError(
          'AMP-1502',
          'Name the file like writer.yaml, with only alphanumeric characters, spaces and ._-',
        );
      }
      const path = join(folder, name);
      const pool = pools.get(name);
      if (order.do === 'start' && pool === undefined) start(name, path);
      if (order.do === 'stop' && pools.delete(name)) await pool?.stop();
      if (order.do !== 'save') return;
      const file = readScalingFile(path, order.text);
      if ((existsSync(path) ? textOf(path) : undefined) !== order.before) {
        const what =
          order.before === undefined
            ? 'exists already'
            : 'was changed by somebody else. Copy your text, then reopen the file';
        throw new AmpError('AMP-2503', `Not saved. ${name} ${what}.`);
      }
      mkdirSync(folder, { recursive: true });
      writePrivateFile(path, order.text);
      pool?.update(file);
    },
    async close(): Promise<void> {
      clearInterval(timer);
      await Promise.all([...pools.values()].map((pool) => pool.stop()));
    },
  };
}
