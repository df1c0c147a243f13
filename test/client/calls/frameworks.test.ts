/** Skills as tools of the real LLM frameworks. */
import { AIMessage } from '@langchain/core/messages';
import { tool } from '@langchain/core/tools';
import { ToolNode } from '@langchain/langgraph/prebuilt';
import { generateText } from 'ai';
import { MockLanguageModelV4 } from 'ai/test';
import { expect, onTestFinished, test } from 'vitest';
import { z } from 'zod';
import { createAgentKey, defineAgent, defineSkill, startAgents } from '../../../client.ts';
import { nodesInProcess } from '../../harness/nodes.ts';

const stock = defineSkill({
  name: 'stock',
  description: 'Counts the items in stock',
  input: z.object({ item: z.string() }),
  output: z.object({ count: z.int() }),
  readOnly: true,
});

test('the AI SDK and LangGraph show a skill’s parameters to their LLM, and run its call', async () => {
  const mesh = nodesInProcess();
  onTestFinished(() => mesh.stop());
  const { agentUrl: url, agentToken: token } = await mesh.start();
  const store = defineAgent({
    name: 'store',
    skills: [stock.handle(({ item }) => ({ count: item.length }))],
  });
  const agents = await startAgents([defineAgent({ name: 'clerk' }), store], {
    connect: async () => ({ nodes: [{ url, token }], key: await createAgentKey() }),
  });
  onTestFinished(() => Promise.all(agents.map((agent) => agent.stop())).then(() => undefined));
  const own = agents[0]!.tool(stock);

  const call = { type: 'tool-call', toolCallId: '1', toolName: 'stock', input: '{"item":"pump"}' };
  const reply = {
    content: [call],
    finishReason: { unified: 'tool-calls' },
    usage: { inputTokens: {}, outputTokens: {} },
    warnings: [],
  };
  const model = new MockLanguageModelV4({ doGenerate: reply as never });
  const { toolResults } = await generateText({ model, prompt: 'How many pumps?', tools: { stock: own } });
  expect(model.doGenerateCalls[0]!.tools).toMatchObject([{ inputSchema: { required: ['item'] } }]);
  expect(toolResults).toMatchObject([{ output: '{"count":4}' }]);

  const asked = new AIMessage({
    content: '',
    tool_calls: [{ id: '1', name: 'stock', args: { item: 'valve' } }],
  });
  const { messages } = await new ToolNode([tool(own.execute, own)]).invoke({ messages: [asked] });
  expect(messages).toMatchObject([{ content: '{"count":5}' }]);
});
