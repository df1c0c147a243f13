/** `node call-research.ts KEY`: has this machine's mesh run the guide's research, and prints the report. */
import { defineAgent, defineSkill, startAgents } from '../../../client.ts';

const research = defineSkill({ name: 'research', description: 'Leads a study', state: { name: 'research' } });
const [caller] = await startAgents([defineAgent({ name: 'caller' })]);
const init = { key: process.argv[2]!, timeoutMs: 600_000 };

console.log(await caller!.call(research, 'market: Should we sell e-bikes?', init));
await caller!.stop();
