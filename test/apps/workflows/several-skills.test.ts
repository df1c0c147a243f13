/** Which skill of a defined agent gets the task of an `ask` step, and its undo. */
import { defineAgent, defineSkill, openFlows } from 'ampmesh/client';
import { testMesh } from 'ampmesh/testing';
import { expect, test } from 'vitest';

const descriptions = { quote: 'Quotes a price for tea', book: 'Books flights', refund: 'Refunds payments' };

/** Runs the step and then a failing one. Returns the skills that have got a task. */
function listTakers(step: object): Promise<string[]> {
  return testMesh(async (mesh) => {
    const takers: string[] = [];
    const skills = Object.entries(descriptions).map(([name, description]) =>
      defineSkill({ name, description }).handle(() => `task ${takers.push(name)}`),
    );
    await mesh.start(defineAgent({ name: 'agency', skills }));

    const flows = openFlows(mesh.user.agent);
    const last = { ask: 'Paint', who: 'painter-1', timeout: '1s', after: 'first' };
    const id = await flows.start({ set: { city: 'Oslo' }, steps: { first: step as typeof last, last } });
    expect((await flows.result(id)).steps[0]).toMatchObject({ state: 'undone' });
    return takers;
  });
}

test.each([
  [{ who: 'Books flights', ask: 'Go ahead', undo: 'Take it back' }, ['book', 'book']],
  [{ who: 'Books flights', ask: 'Go ahead', undo: 'Take it back', with: [] }, ['book', 'book']],
  [{ who: 'Books flights', ask: 'Mind the price of tea', undo: 'Refund the payment' }, ['book', 'book']],
  [{ who: 'Books flights', ask: 'Go', undo: { ask: 'Stop', who: 'Refunds payments' } }, ['book', 'refund']],
  [{ who: 'agency', ask: 'Book a flight', undo: 'Refund the payment' }, ['book', 'refund']],
])('the step %j goes to the skills %j', async (step, takers) => {
  expect(await listTakers(step)).toEqual(takers);
});
