/** An answer names the offline agents whose notes could have changed it. */
import { expect, test } from 'vitest';
import { designRequest, designTeam, tripTeam } from '../../client/llm/stories.ts';
import { pass } from '../../harness/flow-mesh.ts';
import { type Call, inTeamWorld } from './team-world.ts';

const events = { can: 'Chooses venues', instructions: 'Mill House is reached only over the Wend bridge.' };
const roles = Object.fromEntries(
  Object.entries({ ...tripTeam, ...designTeam, events }).map(([name, role]) => [
    name,
    { ...role, node: name === 'hotels' ? 2 : 0 },
  ]),
);
const reply = ({ kind }: Call) => (kind === 'text' ? 'Do it.' : { notes: [1], plan: { action: 'answer' } });

test('an unrelated agent that was stopped is missed only if a clue could lead to it', () =>
  inTeamWorld({ roles, reply, delayMs: () => 100 }, async ({ ask, agents, kill }) => {
    const listMissed = async (question: string) =>
      (await ask(question)).text.match(/\w+(?= was not asked)/g)?.sort();

    for (const name of ['flights', 'local', 'database']) agents.get(name)!.close();
    kill(2);
    await pass(60_000);

    expect(await listMissed(designRequest)).toEqual(['database', 'hotels']);
    expect(await listMissed('Can we reach Mill House?')).toEqual(['database', 'flights', 'hotels', 'local']);
  }));
