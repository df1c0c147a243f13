/** The agent of the released `client/README.md`, with address and token from the command line. */
import { connectAgent, createAgentKey, runExpert } from 'ampmesh/client';

const agent = await connectAgent({
  nodes: [{ url: process.argv[2]!, token: process.argv[3]! }], // several: the next one when this one dies
  name: 'word-counter',
  key: await createAgentKey(), // sovereign; without a key the node hosts the agent
  capabilities: [{ text: 'Counts words in text files', tags: ['text', 'count'] }],
});

runExpert(agent, {
  // biome-ignore lint/correctness/noUnusedFunctionParameters: as it was printed
  judge: ({ query, files }) =>
    files.some((file) => file.mediaType.startsWith('text/'))
      ? {
          confidence: 0.7,
          offer: 'I count the words',
          provides: [{ id: 'word-count', text: 'number of words' }],
        }
      : undefined, // silent
  async contribute({ view, mine, read }) {
    if (mine.length > 0) return []; // said it already
    const bytes = await read(view.files[0]!);
    const words = new TextDecoder().decode(bytes).split(/\s+/).length;
    return [{ type: 'proposal', content: { kind: 'word-count', words }, meets: ['word-count'] }];
  },
});
