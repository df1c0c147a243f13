/**
 * An agent as a process, with the client of any release. A worker prints each charge that it runs. A caller prints each
 * call's end, until its input closes.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { z } from 'zod';
import type * as Client from '../../../client.ts';

export interface ProgramInit {
  readonly client: string;
  readonly name: string;
  readonly nodes: readonly Client.NodeAddress[];
  /** Makes it a caller of these workers, in turn. */
  readonly workers?: readonly string[];
}

const { client, name, nodes, workers }: ProgramInit = JSON.parse(process.argv[2]!);
const { createAgentKey, defineAgent, defineSkill, startAgents }: typeof Client = await import(client);
const order = z.object({ id: z.string() });
const contract = { input: order, output: order.extend({ by: z.string() }) };
const charge = defineSkill({ name: 'charge', description: 'Charges a card', ...contract });
// Release 0.5.0 refuses the option.
const marks = name.startsWith('old') ? {} : { idempotent: true };
const lookup = defineSkill({ name: 'lookup', description: 'Finds an order', ...contract, ...marks });

const answer = ({ id }: { id: string }) => sleep(20, { id, by: name });
const skills = [
  lookup.handle(answer),
  charge.handle((given) => {
    console.log(`ran ${given.id}`);
    return answer(given);
  }),
];
const [self] = await startAgents([defineAgent({ name, skills: workers ? [] : skills })], {
  connect: async () => ({ nodes, key: await createAgentKey() }),
});
console.log('ready');

let isOpen = true;
process.stdin.resume().on('end', () => {
  isOpen = false;
});
await Promise.all(
  (workers ?? []).map(async (to) => {
    for (let at = 0; isOpen; at++) {
      const end = await self!.call(charge, { id: `${name}/${to}/${at}` }, { to }).then(
        ({ id }) => `ok ${id}`,
        (error) => `failed ${error}`,
      );
      console.log(end);
      await sleep(30);
    }
  }),
);
if (workers) process.exit();
