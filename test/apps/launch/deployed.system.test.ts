/** `deploy` uses every layer of hosting. `launchers.long.test.ts` has the other launchers. */
import { testContract } from './contract.ts';

testContract('deploy', ['llm', 'code']);
