/** The team's fixture has what other tests rely on. */
import { expect, onTestFinished, test } from 'vitest';
import { startTeam, teamFacts } from './team.ts';

const { handbook, payroll } = teamFacts;

test('each person reads only their folders, the LLM records its prompts, and the deployed agent answers', async () => {
  const { owner, colleague, guest, llm, stop } = await startTeam();
  onTestFinished(stop);

  expect(await owner.run('ask', payroll.question)).toContain(payroll.text);
  expect(llm.calls.map(({ prompt }) => prompt.text).join()).toContain(payroll.text);

  for (const person of [colleague, guest]) {
    expect(await person.run('search', handbook.question), person.name).toContain(handbook.text);
    expect((await person.try('search', payroll.question)).said, person.name).not.toContain(payroll.text);
  }

  const counted = await colleague.run('ask', '--agent', 'counter-0', '--json', 'one two three');
  expect(JSON.parse(counted).answer).toMatch(/^3\b/);
});
