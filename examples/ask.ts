/** Asks the mesh, and prints the answer while it is written: `node examples/ask.ts "Which river is the longest?"`. */
import { ask, connectAgent } from 'ampmesh/client';

const agent = await connectAgent();
const result = await ask(agent, {
  query: process.argv[2] ?? 'Which river is the longest?',
  onText: (delta) => process.stdout.write(delta),
  onTextReset: () => console.log('\n(The answer starts again.)'),
});
console.log(`\n\nThe job is ${result.end}.`);
agent.close();
