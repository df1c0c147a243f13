/** The person stays in control of the skills that a lead chooses: approvals, questions, budgets and cancellation. */
import { expect, test } from 'vitest';
import type { Member } from '../../../apps/llm/agent/team/member.ts';
import { listMissing } from '../../../apps/llm/agent/team/skills.ts';
import { defineSkill, startAgents, type UserQuestion } from '../../../client.ts';
import type { TeamPlan } from '../../../protocol/job/messages.ts';
import { inTravelMesh, taxi } from './travel.ts';

const order = 'Book a taxi to the airport for 7:00';
const packingList = defineSkill({ name: 'packing_list', description: 'Writes a packing list' });

test.for([
  [true, 'complete'],
  [false, 'incomplete'],
  [undefined, 'incomplete'],
] as const)('the requester’s %s to an approval makes the job %s', ([answer, wanted]) =>
  inTravelMesh(async ({ mesh, ran, taxis, lead, ask }) => {
    await mesh.startOn(1, taxis({ readOnly: false }));
    await lead([taxi]);
    const asked: string[] = [];
    const onQuestion = ({ text }: UserQuestion) => asked.push(text) && answer;
    const { end } = await ask(order, { onQuestion, mayApprove: true });

    expect(asked).toEqual(['May an LLM call taxi_booking with {"id":"7:00"}?']);
    expect([end, ran.length]).toEqual([wanted, answer ? 1 : 0]);
  }),
);

test.for([
  ['may not approve', {}, false],
  ['is not among the approvers', { approvers: ['ada'] }, true],
] as const)('an approval waits at the skill’s node if the requester %s', ([, terms, mayApprove]) =>
  inTravelMesh(async ({ mesh, ran, taxis, lead, ask }) => {
    await mesh.startOn(1, taxis({ readOnly: false, ...terms }));
    await lead([taxi]);
    const asking = ask(order, { onQuestion: () => true, mayApprove });
    await mesh.sleep(30_000);
    expect(ran).toEqual([]);

    await mesh.answer('approve');
    expect([(await asking).end, ran.length]).toEqual(['complete', 1]);
  }),
);

test('an answer at the node withdraws the requester’s question', () =>
  inTravelMesh(async ({ mesh, ran, taxis, lead, ask }) => {
    await mesh.startOn(1, taxis({ readOnly: false }));
    await lead([taxi]);
    const open: UserQuestion[] = [];
    const asking = ask(order, {
      onQuestion: (question) => new Promise(() => open.push(question)),
      mayApprove: true,
    });
    await mesh.until(() => open);
    await mesh.answer('deny');

    expect([(await asking).end, ran, open[0]!.signal.aborted]).toEqual(['incomplete', [], true]);
  }));

test('a nested agent asks the requester, who may take minutes and sees both agents work', () =>
  inTravelMesh(async ({ mesh, taxis, guide, lead, ask }) => {
    const answers: unknown[] = [];
    await mesh.start(
      taxis({ work: (self) => self.call(packingList, 'luggage') }),
      guide({ work: async (self) => answers.push(await self.askUser('How many bags?')) }),
    );
    await lead([taxi]);
    const started: string[] = [];
    const { end } = await ask(order, {
      onQuestion: ({ from }) => mesh.sleep(300_000).then(() => `Two, ${from}`),
      onEvent: (event) => event.type === 'SUBAGENT_STARTED' && started.push(event.name),
    });

    expect([end, answers, started]).toEqual(['complete', ['Two, guide'], ['taxis', 'guide']]);
  }));

test('a text skill that has offered asks the requester', () =>
  inTravelMesh(async ({ mesh, guide, ask }) => {
    const answers: unknown[] = [];
    await mesh.start(guide({ work: async (self) => answers.push(await self.askUser('How many bags?')) }));
    const { end } = await ask('Write a packing list', {
      onQuestion: () => mesh.sleep(300_000).then(() => 'Two'),
    });
    expect([end, answers]).toEqual(['complete', ['Two']]);
  }));

test('the job’s budget limits and counts the LLM calls of nested work', () => {
  let nestedCount = 0;
  const llm = () => ({ text: `Reply ${++nestedCount}`, tokens: 10, cost: 0.25 });

  return inTravelMesh(
    async ({ mesh, script, taxis, guide, lead, ask }) => {
      await mesh.start(
        taxis({ work: (self) => self.call(packingList, 'luggage') }),
        guide({
          async work(self) {
            for (let count = 0; count < 30; count++) await self.llm('Anything else?');
          },
        }),
      );
      await lead([taxi]);
      const limited = await ask(order, { budget: { calls: 12 } });
      expect(limited.end).not.toBe('complete');
      expect(nestedCount).toBeGreaterThan(0);
      expect(limited.result.spent?.calls).toBe(nestedCount + script.prompts.length);
      expect(limited.result.spent?.calls).toBeLessThanOrEqual(12);

      const free = await ask(order);
      expect([free.end, free.result.spent?.calls]).toEqual(['complete', 33]);
      expect(free.result.spent?.cost).toBe(30 * 0.25);
    },
    { llm },
  );
});

test('stopping the job cancels the nested work of its skills', () =>
  inTravelMesh(async ({ mesh, ran, taxis, guide, lead, ask }) => {
    const signals: AbortSignal[] = [];
    await mesh.start(
      taxis({ work: (self) => self.call(packingList, 'luggage') }),
      guide({ work: (self, signal) => signals.push(signal) && self.sleep(50_000) }),
    );
    await lead([taxi]);
    const stop = new AbortController();
    const asking = ask(order, { signal: stop.signal });
    await mesh.until(() => signals);
    stop.abort();

    expect((await asking).end).toBe('asker');
    await mesh.until(() => signals[0]!.aborted, 3_000);
    await mesh.sleep(60_000);
    expect(ran).toEqual([]);
  }));

test.for(['audience', 'environment'])('a lead neither sees nor calls a skill of another %s', (kind) =>
  inTravelMesh(async ({ mesh, script, ran, typed, taxis, lead, ask }) => {
    await mesh.start(typed('trains', 'train_booking', 'Books a train to the airport'));
    if (kind === 'audience') await mesh.start(taxis({ audience: ['nobody'] }));
    else {
      const stateKey = await mesh.stateKey();
      const connect = async () => ({ nodes: [mesh.addresses[0]!], key: stateKey });
      await startAgents([taxis()], { environment: 'staging', stateKey, connect });
    }
    await lead([taxi]);

    // The request itself gives the scripted LLM the id.
    const id = kind === 'audience' ? 'taxis/taxi_booking' : 'taxis~staging/taxi_booking';
    const { end, result } = await ask(`${order}\n${id}: this one`);
    expect(script.prompts[0]).not.toContain('taxi_booking(');
    expect(result.view.team?.calls).toMatchObject([{ tool: id, error: expect.any(String) }]);
    expect([end, ran]).toEqual(['incomplete', []]);
  }),
);

test.for([
  ['an open job', { owners: [] }, true],
  ['a private job', { owners: [{ epoch: 0 }] }, false],
  ['a guest’s job', { owners: [], folders: [] }, false],
] as const)('the lead searches skills only for an open job: %s', ([, delegation, isSearched]) =>
  inTravelMesh(async ({ mesh, taxis }) => {
    await mesh.start(taxis());
    const space = { view: () => ({ team: { delegation } }) };
    const job = { agent: mesh.user.agent, signal: new AbortController().signal, space };
    const lead = { job, init: { sharedToolsScope: 'open' } } as unknown as Member;

    const [gap] = await listMissing(lead, { missing: [order] } as TeamPlan);
    expect(gap!.reason.includes('taxi_booking')).toBe(isSearched);
  }),
);
