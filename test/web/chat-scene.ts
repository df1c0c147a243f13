/** The example company on three nodes, with a scripted model that streams. The person asks on a node without the LLM. */
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { findOwners } from '../../apps/documents/client/index.ts';
import { readAgentFile } from '../../apps/llm/agent-file/read-agent-file.ts';
import { openModel } from '../../apps/llm/providers/open-model.ts';
import type { Knowledge } from '../../apps/sources/folder/serve-folder.ts';
import { connectAgent, createAgentKey, type ModelAgentInit, serveModel } from '../../client.ts';
import type { NodeInit } from '../../node/node-init.ts';
import { privacyGuarantee } from '../../protocol/privacy/index.ts';
import { openIntegrations } from '../../server/integrations.ts';
import { startOwner } from '../apps/documents/owners.ts';
import { startModelServer } from '../harness/model-server.ts';
import { nodesInProcess, until, untilKnown } from '../harness/nodes.ts';
import type { ScriptedReply } from '../harness/obedient-model.ts';
import type { ToolPrompt } from '../harness/plausible-model.ts';
import { answerFromSources } from './company-model.ts';
import { callRoute } from './scene.ts';

export const twoOwnerQuestion = 'Who manages the person who got scalded in October?';
export type ChatScene = Awaited<ReturnType<typeof startChatScene>>;

const company = fileURLToPath(new URL('../../examples/company', import.meta.url));
/** Each folder with the place of its node. */
const places = { people: 0, legal: 1, finance: 1, operations: 2 };

interface ChatSceneInit {
  readonly folders?: readonly (keyof typeof places)[];
  readonly settings?: Partial<NodeInit>;
  readonly tools?: ModelAgentInit['tools'];
}

export async function startChatScene({
  folders = ['people', 'legal', 'operations'],
  settings,
  tools,
}: ChatSceneInit = {}) {
  const mesh = nodesInProcess({ openIntegrations, mesh: 'tarnwick', blobBytesMax: 2 ** 26, ...settings });
  const node = await mesh.start({ name: 'office' });
  for (const name of ['legal-laptop', 'factory']) await mesh.start({ name, operators: [node.did] });
  /** A test may replace the model's replies and its pace. */
  const script = {
    tokenMs: 0,
    reply: undefined as ((prompt: ToolPrompt) => ScriptedReply | undefined) | undefined,
  };
  const models = await startModelServer({
    scripts: {
      'scripted-8b': (prompt) => ({
        tokenMs: script.tokenMs,
        ...(script.reply?.(prompt) ?? answerFromSources(prompt)),
      }),
    },
  });
  const endings: (() => unknown)[] = [];

  async function share(name: string, place: number, knowledge: Partial<Knowledge> & { folder: string }) {
    const owner = await startOwner(
      await mesh.attach(place, name),
      join(mesh.folder, 'agents', name),
      knowledge,
    );
    endings.push(owner.stop);
    await until(async () => (await findOwners(watcher, name)).some(({ agent }) => agent === owner.agent.did));
    return owner;
  }

  const watcher = await mesh.attach(0, 'watcher');
  for (const name of folders) {
    await share(name, places[name], { folder: join(company, name), share: 'files' });
  }
  const can = 'Answers questions from the company’s documents';
  const file = `can: Thinks\nmodel: ${JSON.stringify({ url: models.url, name: 'scripted-8b', tools: true, window: 16_384 })}`;
  const choice = readAgentFile('a.yaml', file).model!;
  const { agentUrl: url, agentToken: token } = mesh.nodes[1]!;
  const assistant = await connectAgent({
    nodes: [{ url, token }],
    name: 'assistant',
    key: await createAgentKey(),
    threshold: 0,
    capabilities: [{ text: can, guarantees: [privacyGuarantee] }],
  });
  const model = { ...choice, endpoint: choice.url, call: await openModel(choice, undefined) };
  endings.push(
    serveModel(assistant, { can, models: [model], ...(tools && { tools }), onProblem: () => undefined }),
    assistant.close,
  );
  await untilKnown(watcher, [assistant]);
  return {
    mesh,
    node,
    models,
    script,
    share,
    assistant,
    watcher,
    /** A person's access to the first node. */
    async addPerson(name: string, may = ['ask']) {
      const made = await callRoute(node, '/tokens', {
        name,
        person: name,
        may,
        expiresAt: Date.now() + 86_400_000,
      });
      await until(() => mesh.nodes.every(({ peer }) => peer.tokens.people.find(name) !== undefined));
      return { httpUrl: node.httpUrl, token: (await made.json()).token as string };
    },
    async stop() {
      for (const end of endings) await end();
      await mesh.stop();
      await models.stop();
    },
  };
}
