/** Each interface that asks the mesh, used as its clients use it, behind one function. */

import { join } from 'node:path';
import {
  askOrRecall,
  composeAnswer,
  connectAgent,
  createAgentKey,
  createMemoryStore,
} from '../../../client.ts';
import { AmpError } from '../../../protocol/errors.ts';
import type { AnswerVerdict } from '../../../protocol/job/verdict.ts';
import { followChat } from '../../../server/web-api/browser/chat-events.ts';
import type { ChatTurn } from '../../../server/web-api/browser/chat-types.ts';
import { ampmesh, fromRoot, type useIntegrationMesh } from '../../harness/integration-mesh.ts';
import { until } from '../../harness/nodes.ts';
import { openSharedVenv } from '../../python/venv.ts';

export type World = ReturnType<typeof useIntegrationMesh>;

export interface Question {
  readonly query: string;
  readonly vote?: number;
  /** @default the node's token for agents */
  readonly token?: string;
  /** When it resolves, the question is cancelled in the interface's own way. */
  readonly cancel?: Promise<unknown>;
}

export interface Outcome {
  readonly end: 'answered' | 'nobody-offered' | 'cancelled' | 'failed';
  readonly text: string;
  /** What the interface reports about an answer. */
  readonly verdict?: Partial<AnswerVerdict> | undefined;
}

const { python } = await openSharedVenv();
const pythonProgram = `
import asyncio, json, signal, sys
from ampmesh import Agent, AmpError

async def main():
    asking = asyncio.create_task(Agent("contract").ask(sys.argv[1], vote=json.loads(sys.argv[2])))
    asyncio.get_running_loop().add_signal_handler(signal.SIGINT, asking.cancel)
    try:
        answer = await asking
        return {"end": "answered" if answer.is_complete else "failed", "text": answer.text, "verdict": {"outcome": answer.outcome, "lacks": answer.lacks}}
    except AmpError as error:
        return {"end": "nobody-offered" if error.code == "AMP-1406" else "failed", "text": str(error)}
    except asyncio.CancelledError:
        return {"end": "cancelled", "text": ""}

print(json.dumps(asyncio.run(main())))
`;

const cancelled: Outcome = { end: 'cancelled', text: '' };
const endOfCode = (code: unknown) => (code === 'AMP-1406' ? 'nobody-offered' : 'failed');
const tokenOf = ({ mesh }: World, { token }: Question) => token ?? mesh.nodes[0]!.agentToken;
const answers = createMemoryStore();

function signalOf({ cancel }: Question): AbortSignal {
  const stop = new AbortController();
  void cancel?.then(() => stop.abort());
  return stop.signal;
}

function send(world: World, question: Question, path: string, body?: object, signal?: AbortSignal) {
  return fetch(`${world.mesh.nodes[0]!.httpUrl}${path}`, {
    headers: {
      authorization: `Bearer ${tokenOf(world, question)}`,
      'content-type': 'application/json',
      accept: 'application/json, text/event-stream',
    },
    ...(body && { method: 'POST', body: JSON.stringify(body) }),
    ...(signal && { signal }),
  });
}

const call = async (...request: Parameters<typeof send>) => JSON.parse(await (await send(...request)).text());

async function runProgram(world: World, question: Question, command: readonly string[]) {
  const env = { AMPMESH_TOKEN: tokenOf(world, question), PYTHONPATH: fromRoot('python') };
  const { child, ended } = world.launch(command, env);
  void question.cancel?.then(() => child.kill('SIGINT'));
  const { code, stdout, stderr } = await ended;
  if (stdout === '') throw new Error(stderr);
  return { code, printed: JSON.parse(stdout) };
}

export const interfaces = {
  async cli(world, question) {
    const vote = question.vote === undefined ? [] : ['--vote', String(question.vote)];
    const out = join(world.mesh.folder, crypto.randomUUID());
    const command = [...ampmesh, 'ask', question.query, '--json', '--out', out, ...vote];
    const { code, printed } = await runProgram(world, question, command);
    if (code === 130) return cancelled;
    const { answer, error } = printed;
    return {
      end: code === 0 ? 'answered' : endOfCode(error?.code),
      text: answer ?? error.message,
      verdict: printed,
    };
  },

  async chat(world, question) {
    const { query, vote } = question;
    const { chat } = await call(world, question, '/page/chats', { act: 'ask', question: query, vote });
    void question.cancel?.then(() => send(world, question, '/page/chats', { act: 'stop', chat }));
    let turn: ChatTurn | undefined;
    for await (const [now] of followChat(await send(world, question, `/page/chats/${chat}`))) {
      turn = now.turns.at(-1);
    }
    const { state, answer, error = '', errorCode } = turn!;
    if (state === 'stopped') return cancelled;
    return {
      end: answer?.outcome === 'answered' ? 'answered' : endOfCode(errorCode),
      text: answer?.text ?? error,
      verdict: answer,
    };
  },

  async openai(world, question) {
    const request = {
      model: question.vote === undefined ? 'ampmesh' : `ampmesh:vote-${question.vote}`,
      messages: [{ role: 'user', content: question.query }],
      fresh: false,
      stream: question.cancel !== undefined,
    };
    const signal = signalOf(question);
    try {
      const { choices, error, ...verdict } = await call(
        world,
        question,
        '/v1/chat/completions',
        request,
        signal,
      );
      if (error !== undefined) return { end: endOfCode(error.code), text: error.message };
      return {
        end: choices[0].finish_reason === 'stop' ? 'answered' : 'failed',
        text: choices[0].message.content,
        verdict,
      };
    } catch (error) {
      if (signal.aborted) return cancelled;
      throw error;
    }
  },

  /** Its tools reply with text for an LLM. */
  async mcp(world, question) {
    async function callTool(name: string, input: object): Promise<string> {
      const request = { jsonrpc: '2.0', id: 1, method: 'tools/call', params: { name, arguments: input } };
      const events = (await (await send(world, question, '/mcp', request)).text()).trim().split('\n');
      const { content } = JSON.parse(events.at(-1)!.replace(/^data: /, '')).result;
      return content.map(({ text }: { text: string }) => text).join('\n');
    }
    let text = await callTool('ask', { question: question.query, vote: question.vote, wait: 0 });
    const id = /^Job ([\w-]+)/.exec(text)![1];
    if (question.cancel) text = await question.cancel.then(() => callTool('job', { id, cancel: true }));
    while (text.includes('Fetch its result later')) text = await callTool('job', { id, wait: 30 });
    if (text.startsWith(`Job ${id}: cancelled`)) return cancelled;
    return {
      end: text.includes('Outcome: answered') ? 'answered' : endOfCode(/AMP-\d+/.exec(text)?.[0]),
      text,
      verdict: {
        outcome: /^Outcome: (.*)\.$/m.exec(text)?.[1],
        lacks: /\(lacks: (.*)\)/.exec(text)?.[1]?.split(', ') ?? [],
      } as Outcome['verdict'],
    };
  },

  async a2a(world, question) {
    const parts = [{ text: question.query }];
    const message = {
      messageId: crypto.randomUUID(),
      role: 'ROLE_USER',
      parts,
      metadata: { vote: question.vote },
    };
    const configuration = { returnImmediately: true };
    let { task } = await call(world, question, '/a2a/message:send', { message, configuration });
    await question.cancel?.then(() => send(world, question, `/a2a/tasks/${task.id}:cancel`, {}));
    await until(async () => {
      task = await call(world, question, `/a2a/tasks/${task.id}`);
      return !['TASK_STATE_SUBMITTED', 'TASK_STATE_WORKING'].includes(task.status.state);
    });
    const { state, message: status } = task.status;
    if (state === 'TASK_STATE_CANCELED') return cancelled;
    if (state === 'TASK_STATE_COMPLETED') {
      return { end: 'answered', text: task.artifacts[0].parts[0].text, verdict: task.artifacts[0].metadata };
    }
    return { end: state === 'TASK_STATE_REJECTED' ? 'nobody-offered' : 'failed', text: status.parts[0].text };
  },

  async typescript(world, question) {
    const nodes = [{ url: world.mesh.nodes[0]!.agentUrl, token: tokenOf(world, question) }];
    const agent = await connectAgent({ nodes, name: 'asker', key: await createAgentKey() });
    world.atEnd(agent.close);
    const { query, vote } = question;
    try {
      const result = await askOrRecall(agent, { query, vote, answers, signal: signalOf(question) });
      if (result.end === 'asker') return cancelled;
      const verdict = composeAnswer(result);
      return { end: result.end === 'complete' ? 'answered' : 'failed', text: verdict.text, verdict };
    } catch (error) {
      if (!(error instanceof AmpError)) throw error;
      return { end: endOfCode(error.code), text: error.message };
    }
  },

  async python(world, question) {
    const command = [
      python,
      '-B',
      '-c',
      pythonProgram,
      question.query,
      JSON.stringify(question.vote ?? null),
    ];
    return (await runProgram(world, question, command)).printed;
  },
} satisfies Record<string, (world: World, question: Question) => Promise<Outcome>>;
