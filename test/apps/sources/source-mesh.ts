/** Sources of every kind on two real nodes. What a test starts ends with it. */
import { execFileSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { gzipSync } from 'node:zlib';
import { onTestFinished } from 'vitest';
import type { AgentKind } from '../../../apps/host/agent-kind.ts';
import { createShareKind } from '../../../apps/launch/folder/share-kind.ts';
import { createSourceKind } from '../../../apps/launch/folder/source-kind.ts';
import type { ModelRequest } from '../../../apps/llm/agent/index.ts';
import { askSource, listSources } from '../../../apps/sources/client/index.ts';
import type { Knowledge } from '../../../apps/sources/folder/serve-folder.ts';
import {
  type Agent,
  type AgentDefinition,
  type AskInit,
  askOrRecall,
  composeAnswer,
  connectAgent,
  createAgentKey,
  createMemoryStore,
  defineAgent,
  defineSource,
  type ModelAgentInit,
  openMemory,
  reportTeam,
  serveModel,
  startAgents,
} from '../../../client.ts';
import { hasWhole, type SourceRequest } from '../../../protocol/sources/index.ts';
import { openIntegrations } from '../../../server/integrations.ts';
import { nodesInProcess, until } from '../../harness/nodes.ts';
import { writeFiles } from '../documents/owners.ts';

export const time = (second: number) => new Date(Date.UTC(2026, 2, 9, 8, 0, second)).toISOString();

export type SourceMesh = Awaited<ReturnType<typeof startSourceMesh>>;

export async function startSourceMesh(mesh = nodesInProcess({ openIntegrations })) {
  const endings: (() => unknown)[] = [];
  onTestFinished(async () => {
    for (const end of endings.reverse()) await end();
    await mesh.stop();
  });
  if (mesh.nodes.length === 0) await mesh.startSome(2);
  const addresses = mesh.nodes.map(({ agentUrl: url, agentToken: token }) => ({ url, token }));
  const asker = await mesh.attach(0, 'asker');
  const prompts: ModelRequest[] = [];

  async function connect(name: string, init: Pick<AgentKind, 'capabilities'>, place = 1): Promise<Agent> {
    const { capabilities } = init;
    const agent = await connectAgent({
      nodes: [{ url: mesh.nodes[place]!.agentUrl, token: mesh.nodes[place]!.agentToken }],
      name,
      key: await createAgentKey(),
      capabilities,
      threshold: 0,
    });
    endings.push(() => agent.close());
    return agent;
  }

  async function host(kind: AgentKind, place = 1): Promise<Agent> {
    const agent = await connect(kind.name, kind, place);
    const folder = join(mesh.folder, `${kind.name}-home${place === 1 ? '' : place}`);
    mkdirSync(folder);
    const ready = Promise.withResolvers<unknown>();
    const ignore = () => undefined;
    const onHealth = ({ summary }: { summary?: string }) => summary && ready.resolve(summary);
    endings.push(
      kind.serve({
        agent,
        folder,
        store: createMemoryStore(),
        note: ignore,
        warn: ignore,
        onDrain: ignore,
        onHealth,
      }),
    );
    await ready.promise;
    await until(async () => (await listSources(asker, { among: [agent.did] })).sources.length > 0);
    return agent;
  }

  const folderOf = (name: string) => join(mesh.folder, name);

  function share(name: string, files: Record<string, string | Buffer>, more: Partial<Knowledge> = {}) {
    const folder = writeFiles(folderOf(name), files);
    return host(
      createShareKind(name, {
        folder,
        share: 'passages',
        include: ['logs', 'databases', 'queries'],
        ...more,
      }),
    );
  }

  async function run(definition: AgentDefinition) {
    const [started] = await startAgents([definition], { nodes: [addresses[1]!] });
    endings.push(() => started!.stop());
    await until(async () => (await asker.listAgents([started!.did]))[0]?.capabilities[0] !== undefined);
    return started!.agent;
  }

  /** By default, the LLM passes on every note, and writes nothing of its own. */
  async function startLlm(
    name: string,
    role: Omit<ModelAgentInit, 'models'>,
    useTool?: (results: string[]) => [string, object] | string,
  ) {
    const agent = await connect(name, { capabilities: [{ text: role.can }] });
    async function call(request: ModelRequest) {
      prompts.push(request);
      if (request.schema !== undefined) {
        return { text: JSON.stringify({ notes: [1], plan: { action: 'answer' } }), tokenCount: 1 };
      }
      const step = useTool?.(request.turns?.flatMap(({ results }) => results) ?? []) ?? 'See the sources.';
      if (typeof step === 'string') return { text: step, tokenCount: 1 };
      return {
        text: '',
        tokenCount: 1,
        calls: [{ id: `call-${prompts.length}`, name: step[0], input: step[1] }],
      };
    }
    endings.push(
      serveModel(agent, { ...role, models: [{ name: 'scripted', tools: useTool !== undefined, call }] }),
    );
    await until(async () => (await asker.listAgents([agent.did]))[0]?.bid !== undefined);
    asker.directory.clear();
    return agent;
  }

  const toLog = (facts: readonly string[]) => facts.map((fact, at) => `${time(at)} INFO ${fact}\n`).join('');
  const command = (name: string, words: string[], timeoutMs = 15_000) =>
    host(createSourceKind(name, { words, cwd: mesh.folder, timeoutMs, rule: {}, allowsQueries: true }));

  /** Each starts one source that holds these facts. */
  const kinds: Record<string, (facts: readonly string[]) => Promise<Agent | undefined>> = {
    documents: (facts) => share('documents', Object.fromEntries(facts.map((fact, at) => [`${at}.md`, fact]))),
    log: (facts) => share('log', { 'app.log': toLog(facts) }),
    gzip: (facts) => share('gzip', { 'app.log.2.gz': gzipSync(toLog(facts)) }),
    json: (facts) =>
      share('json', {
        'app.jsonl': facts.map((msg, at) => JSON.stringify({ time: time(at), msg })).join('\n'),
      }),
    table: (facts) =>
      share('table', {
        'events.csv': `time,event\n${facts.map((fact, at) => `${time(at)},${fact}\n`).join('')}`,
      }),
    sqlite(facts) {
      mkdirSync(folderOf('sqlite'));
      const db = new DatabaseSync(join(folderOf('sqlite'), 'facts.db'));
      endings.push(() => db.close());
      db.exec('PRAGMA journal_mode = WAL; CREATE TABLE facts (text)');
      for (const fact of facts) db.prepare('INSERT INTO facts VALUES (?)').run(fact);
      return share('sqlite', {});
    },
    git(facts) {
      for (const [at, fact] of facts.entries()) {
        const cwd = writeFiles(folderOf('git'), { 'version.txt': `${at}` });
        for (const words of [['init'], ['add', '.'], ['commit', '-m', fact]]) {
          execFileSync('git', ['-c', 'user.name=A', '-c', 'user.email=a@example.com', ...words], {
            cwd,
            stdio: 'pipe',
          });
        }
      }
      return share('git', {}, { include: ['history', 'queries'] });
    },
    command: (facts) => command('command', ['echo', facts.join('\n')]),
    code(facts) {
      const lookup = (identifier: string) => facts.filter((fact) => hasWhole(fact, identifier));
      return run(defineAgent({ name: 'code', skills: [defineSource({ name: 'code', lookup })] }));
    },
    codeTable(facts) {
      const tables = {
        facts: { columns: { text: 'text' }, rows: () => facts.map((text) => ({ text })) },
      } as const;
      return run(defineAgent({ name: 'codeTable', skills: [defineSource({ name: 'codeTable', tables })] }));
    },
    codeLog(facts) {
      const log = () => [toLog(facts)];
      return run(defineAgent({ name: 'codeLog', skills: [defineSource({ name: 'codeLog', log })] }));
    },
    async graph(facts) {
      await Promise.all(
        facts.map((text, at) =>
          openMemory(asker, 'commons').claim({ id: `fact-${at}`, type: 'hypothesis', text }),
        ),
      );
      return undefined;
    },
  };

  async function ask(query: string, more: Partial<AskInit> = {}, from = asker) {
    const result = await askOrRecall(from, { query, ...more });
    const team = reportTeam(result.view);
    return {
      ...result,
      ...composeAnswer(result),
      team,
      facts: team?.facts.map(({ text }) => text).join('\n') ?? '',
    };
  }

  /** Sends one request to every source. */
  async function request(asked: SourceRequest) {
    const { sources } = await listSources(asker, {});
    const answers = await Promise.all(sources.map((source) => askSource(asker, source, asked, {})));
    return answers.map((answer) => {
      if (answer === undefined || 'reason' in answer) throw new Error(`No answer: ${answer?.reason}`);
      return answer;
    });
  }

  return {
    request,
    mesh,
    asker,
    prompts,
    kinds,
    connect,
    host,
    share,
    command,
    run,
    startLlm,
    ask,
    folderOf,
  };
}
