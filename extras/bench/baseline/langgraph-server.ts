/**
 * The baseline of `bench openai`: one process in which a LangGraph graph makes ampmesh's search and one LLM call. It stores
 * nothing, and checks no answer. Its arguments are a folder and the LLM's URL, and it prints its own URL.
 */
import { readdirSync, readFileSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { Annotation, START, StateGraph } from '@langchain/langgraph';
import { ChatOpenAI } from '@langchain/openai';
import express from 'express';
import { selectEvidence } from '../../../apps/documents/client/index.ts';
import { PassageIndex } from '../../../apps/documents/host/passage-index.ts';
import { searchPassages } from '../../../apps/documents/host/search/search-passages.ts';

const [folder = '', baseURL = ''] = process.argv.slice(2);
const index = new PassageIndex(':memory:');
for (const file of readdirSync(folder)) {
  const text = readFileSync(join(folder, file), 'utf8');
  const title = text.split('\n', 1)[0]!.replace('# ', '');
  index.put(file, '', { excerpts: [{ file, title, heading: title, text }], unread: [] });
}
const llm = new ChatOpenAI({ model: 'lookup', apiKey: 'unused', configuration: { baseURL } });

const state = { question: Annotation<string>(), sources: Annotation<string>(), answer: Annotation<string>() };
const graph = new StateGraph(Annotation.Root(state))
  .addNode('search', async ({ question }) => {
    const best = selectEvidence(await searchPassages(index, question, { limit: 15 }), question);
    return { sources: best.map(({ text }, at) => `[${at + 1}] ${text}`).join('\n') };
  })
  .addNode('write', async ({ question, sources }) => ({
    answer: (await llm.invoke(`${sources}\n\n${question}`)).text,
  }))
  .addEdge(START, 'search')
  .addEdge('search', 'write')
  .compile();

const server = express()
  .post('/v1/chat/completions', express.json(), async (request, response) => {
    const { answer } = await graph.invoke({ question: request.body.messages.at(-1).content });
    response.json({ choices: [{ message: { role: 'assistant', content: answer } }] });
  })
  .listen(0, '127.0.0.1', () =>
    process.stdout.write(`http://127.0.0.1:${(server.address() as AddressInfo).port}\n`),
  );
