/** The queue contract on the built-in Raft group. `nats.system.test.ts` runs it on NATS JetStream. */
import { testQueueContract } from './queue-contract.ts';

testQueueContract('raft');
