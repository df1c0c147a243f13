/** Starts one agent of each kind, on two nodes. Each does its work through the interface that its users have. */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { Client, StreamableHTTPClientTransport } from '@modelcontextprotocol/client';
import { makeId } from '../../../../client/connection/index.ts';
import { answerInvitation, isVoteInvitation } from '../../../../client/decisions/index.ts';
import { type Agent, offerForAsks, onBallot, requestTask, serveWork } from '../../../../client.ts';
import { ampmesh, fromRoot, untilAble, type useIntegrationMesh } from '../../../harness/integration-mesh.ts';
import { startModelServer } from '../../../harness/model-server.ts';
import { callLine, obey } from '../../../harness/obedient-model.ts';
import { openSharedVenv } from '../../../python/venv.ts';
import { performOperation } from './perform-operation.ts';
import { type KindName, skills, voterSkill } from './skills.ts';
import { startReplicas } from './start-replicas.ts';

export interface Kind {
  readonly did: Agent['did'];
  /** Text that its results contain. */
  readonly signature: string;
  /** Makes the agent perform an operation, and returns what it saw. */
  perform(op: string, input: Record<string, unknown>): Promise<string>;
}

type World = ReturnType<typeof useIntegrationMesh>;
type Perform = Kind['perform'];

export async function startKinds(world: World, observer: Agent, replicaCount?: number) {
  const { mesh, launch, envFor, atEnd } = world;
  const models = await startModelServer({
    scripts: {
      yaml: (prompt) =>
        prompt.text.includes('its options')
          ? { text: '{"choice":["yes"],"opinion":"Fine."}' }
          : { ...obey(prompt), text: `by yaml ${obey(prompt).text}` },
    },
  });
  atEnd(models.stop);
  const yaml = {
    can: `${skills.YAML}. ${voterSkill}.`,
    mesh: true,
    model: { url: models.url, name: 'yaml' },
  };
  writeFileSync(join(mesh.folder, 'yaml.yaml'), JSON.stringify({ ...yaml, budget: { callsAtOnce: 8 } }));
  const run = [...ampmesh, 'agent', 'run'];
  const second = envFor(mesh.nodes[1]!);
  const script = [process.execPath, fromRoot('test/server/integrations/kinds/command.ts')];
  launch([...run, '--a2a', await serveA2a(world), '--read-only', '--vote'], second);

  async function startSingly() {
    launch([...run, 'yaml.yaml']);
    launch(
      [
        ...run,
        '--name',
        'command',
        '--can',
        skills.Command,
        '--can',
        voterSkill,
        '--read-only',
        '--vote',
        '--mesh',
        '--',
        ...script,
      ],
      second,
    );
    const python = [
      (await openSharedVenv()).python,
      '-B',
      fromRoot('test/server/integrations/kinds/worker.py'),
    ];
    launch([...python, skills.Python, voterSkill], { ...second, PYTHONPATH: fromRoot('python') });
    launch([...ampmesh, 'queue', 'serve', 'command-queue', '--', 'tr', 'a-z', 'A-Z']);
    return startTypeScript(world);
  }
  const typescript = replicaCount === undefined ? await startSingly() : undefined;
  if (replicaCount !== undefined) await startReplicas(world, observer.mesh, replicaCount);

  async function describe(name: string, perform?: Perform): Promise<Kind> {
    const { did } = await untilAble(observer, name);
    const asTask: Perform = async (op, input) => {
      const task = name === 'yaml-0' ? callLine(op, input) : { op, input };
      return JSON.stringify((await requestTask(observer, did, task)).content);
    };
    return { did, signature: `by ${name.replace('-0', '')}`, perform: perform ?? asTask };
  }
  const kinds: Record<KindName, Kind> = {
    YAML: await describe('yaml-0'),
    Command: await describe('command-0'),
    'MCP assistant': await describe('assistant', await startAssistant(world)),
    Python: await describe('python'),
    A2A: await describe('a2a-0', (_, input) => askOverA2a(world, input)),
    TypeScript: await describe('typescript', typescript),
  };
  return { kinds };
}

async function startTypeScript({ mesh }: World): Promise<Perform> {
  const capabilities = [{ text: skills.TypeScript }, { capability: 'vote', text: voterSkill }];
  const agent = await mesh.attach(0, 'typescript', capabilities);
  serveWork(agent, { work: ({ known }) => `by typescript ${JSON.stringify(known)}` });
  offerForAsks(agent);
  onBallot(agent, () => 'yes');
  agent.on('message', (message) => isVoteInvitation(agent, message) && answerInvitation(agent, message));
  agent.queue<string, string>('typescript-queue').serve(({ value }) => value.toUpperCase());
  return (op, input) => performOperation(agent, op, input);
}

/** Like an assistant's LLM, it waits in `read_inbox` and replies to what it reads. */
async function startAssistant({ mesh, atEnd }: World): Promise<Perform> {
  const { httpUrl, agentToken } = mesh.nodes[0]!;
  const client = new Client({ name: 'assistant', version: '1' });
  const requestInit = { headers: { authorization: `Bearer ${agentToken}` } };
  await client.connect(
    new StreamableHTTPClientTransport(new URL('/mcp?name=assistant', httpUrl), { requestInit }),
  );
  let isOpen = true;
  atEnd(() => {
    isOpen = false;
    return client.close();
  });
  const call: Perform = async (name, input) =>
    ((await client.callTool({ name, arguments: input })).content[0] as { text: string }).text;
  async function answerInbox(): Promise<void> {
    while (isOpen) {
      const inbox = await call('read_inbox', { wait: 30 });
      for (const [, kind, id] of inbox.matchAll(/^`+ (task|ballot) ([\w-]+)/gm)) {
        await call('send_message', {
          reply_to: id,
          text: kind === 'ballot' ? 'Yes' : `by assistant ${inbox}`,
        });
      }
    }
  }
  await call('announce', { can: [skills['MCP assistant'], voterSkill] });
  answerInbox().catch((error: unknown) => isOpen && Promise.reject(error));
  return call;
}

async function serveA2a({ serve }: World): Promise<string> {
  const url: string = await serve(async (request, response) => {
    response.setHeader('content-type', 'application/json');
    if (request.method === 'GET') {
      const supportedInterfaces = [{ url, protocolBinding: 'JSONRPC', protocolVersion: '1.0' }];
      const listed = [skills.A2A, voterSkill].map((description) => ({ description }));
      return void response.end(JSON.stringify({ name: 'a2a', skills: listed, supportedInterfaces }));
    }
    const { id, params } = (await json(request)) as { id: number; params: { message: { metadata: object } } };
    const { metadata } = params.message;
    const text = 'ballot' in metadata ? 'yes' : `by a2a ${JSON.stringify(metadata)}`;
    const message = { messageId: makeId(), role: 'ROLE_AGENT', parts: [{ text }] };
    response.end(JSON.stringify({ jsonrpc: '2.0', id, result: { message } }));
  });
  return url;
}

async function askOverA2a(
  { mesh }: World,
  { question, ...metadata }: Record<string, unknown>,
): Promise<string> {
  const { httpUrl, agentToken } = mesh.nodes[0]!;
  const message = { messageId: makeId(), role: 'ROLE_USER', parts: [{ text: question }], metadata };
  const response = await fetch(`${httpUrl}/a2a/message:send`, {
    method: 'POST',
    headers: { authorization: `Bearer ${agentToken}`, 'content-type': 'application/json' },
    body: JSON.stringify({ message }),
  });
  return response.text();
}
