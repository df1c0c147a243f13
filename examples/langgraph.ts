/** A LangGraph graph as a member: it drops words from a headline until it is short. Its steps are partial results. */
import { Annotation, END, START, StateGraph } from '@langchain/langgraph';
import { type Agent, offerForAsks, serveWork } from '../client.ts';

const graph = new StateGraph(Annotation.Root({ text: Annotation<string> }))
  .addNode('read', ({ text }) => ({ text: text.replace(/^[^:]*:\s*/, '').slice(0, 80) }))
  .addNode('shorten', ({ text }) => ({ text: text.replace(/\s*\S+\s*$/, '') }))
  .addEdge(START, 'read')
  .addEdge('read', 'shorten')
  .addConditionalEdges('shorten', ({ text }) => (text.length > 40 ? 'shorten' : END))
  .compile();

export function serveHeadlineGraph(agent: Agent): void {
  agent.announce({ text: 'Shortens a headline' });
  offerForAsks(agent);
  serveWork(agent, {
    async work({ content, signal, partial }) {
      let text = String(content);
      for await (const state of await graph.stream({ text }, { signal, streamMode: 'values' })) {
        text = state.text;
        partial(text);
      }
      return text;
    },
  });
}
