/** `bench tools`: how often a search on another node has the right shared tool among its first five results. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { toNodeHandler } from '@modelcontextprotocol/node';
import { createMcpHandler, McpServer } from '@modelcontextprotocol/server';
import { medianOf } from '../../../analysis/statistics.ts';
import { openSecrets } from '../../../apps/llm/agent-file/read-agent-file.ts';
import { openToolShareKind } from '../../../apps/llm/sharing/tool-share.ts';
import { connectAgent, listTools, searchTools } from '../../../client.ts';
import { readPackageInfo } from '../../../node/package-info.ts';
import { toolsTag } from '../../../protocol/own-marks.ts';
import { readAgentSearchData } from '../discovery/agent-search-data.ts';
import { atLeast, type BenchReport, describeMachine, round } from '../report.ts';
import { type SharingBenchInit, startBenchMesh, waitUntil } from './bench-mesh.ts';

export async function runToolsBench({ data, size, progress }: SharingBenchInit): Promise<BenchReport> {
  const all = readAgentSearchData(data ?? join(readPackageInfo().root, 'test/data/agent-search'));
  const labelled = all.queries.filter(({ relevant }) => Object.keys(relevant).length > 0);
  const queries = size === 'tiny' ? labelled.slice(0, 3) : labelled;
  const described = all.agents.filter(
    ({ id }) => size !== 'tiny' || queries.some(({ relevant }) => id in relevant),
  );
  // MCP allows few characters in a name.
  const tools = new Map(described.map((tool) => [tool.name.replaceAll(/[^\w.-]/g, '_'), tool]));
  const handler = createMcpHandler(() => {
    const server = new McpServer({ name: 'bench', version: '1' });
    for (const [name, { description }] of tools)
      server.registerTool(name, { description }, () => ({ content: [] }));
    return server;
  });
  const mesh = await startBenchMesh(['--embedder', 'auto']);
  try {
    const server = createServer(toNodeHandler(handler) as never).listen(0, '127.0.0.1');
    mesh.atEnd(() => server.close().closeAllConnections());
    await once(server, 'listening');
    const mcp = `http://127.0.0.1:${(server.address() as AddressInfo).port}/mcp`;
    mesh.share(
      await openToolShareKind(
        'bench',
        { mcp },
        { folder: mesh.folder, secrets: openSecrets('bench'), warn: () => undefined },
      ),
    );
    const agent = await connectAgent({ nodes: [{ url: mesh.near.agentUrl, token: mesh.near.agentToken }] });
    mesh.atEnd(agent.close);
    progress?.(`announcing ${tools.size} tools`);
    await waitUntil('the embeddings of all tools', async () => {
      const { explain } = await agent.query('discover', 'tool', { filter: { tags: [toolsTag] } });
      return (
        Number(explain?.recordCount) > tools.size &&
        explain?.isMaybeIncomplete === false &&
        (await listTools(agent)).length === tools.size
      );
    });
    const [ranks, timesMs] = [[] as number[], [] as number[]];
    for (const { query, relevant } of queries) {
      const startedAtMs = performance.now();
      const found = await searchTools(agent, query);
      timesMs.push(performance.now() - startedAtMs);
      ranks.push(found.findIndex(({ name }) => (relevant[tools.get(name)!.id] ?? 0) > 0));
    }
    const shareOf = (count: number) =>
      round(ranks.filter((rank) => rank >= 0 && rank < count).length / ranks.length);
    return {
      bench: 'tools',
      machine: describeMachine(),
      figures: {
        tools: tools.size,
        requests: ranks.length,
        first: shareOf(1),
        amongFive: shareOf(5),
        searchMs: round(medianOf(timesMs)),
      },
      goals: [atLeast('requests with the right tool among the first five', shareOf(5), 0.75)],
    };
  } finally {
    await mesh.stop();
  }
}
