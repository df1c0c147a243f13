/** Searches the folders that `ampmesh share` serves: `node examples/search.ts "days of leave"`. */
import { citePassage, connectAgent, searchDocuments } from 'ampmesh/client';

const agent = await connectAgent();
const { passages, unanswered } = await searchDocuments(agent, process.argv[2] ?? 'days of leave');
for (const passage of passages) console.log(`${citePassage(passage)}\n${passage.text}\n`);
for (const { name, reason } of unanswered) console.error(`Not searched: ${name} (${reason})`);
agent.close();
