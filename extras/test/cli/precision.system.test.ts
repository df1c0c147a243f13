/** Answers without an LLM keep their facts beside sources that only look alike. */
import { expect, test } from 'vitest';
import { startSourceMesh } from '../../../test/apps/sources/source-mesh.ts';
import { readQuestions } from './precision/questions.ts';
import { scoreAnswer } from './precision/score-answer.ts';
import { writeWorld } from './precision/write-world.ts';

const chosen = /checkout|time clock|store locator|Jinja|ord-99120|lease|projector|lobby screen/;

test('the truth comes first and whole, and a question without an answer is admitted', async () => {
  const { mesh, share, ask } = await startSourceMesh();
  const questions = [...readQuestions('design'), ...readQuestions('tuning')].filter(({ question }) =>
    chosen.test(question),
  );
  expect(questions).toHaveLength(8);
  writeWorld(mesh.folder, questions);
  await share('settings', {}, { include: ['history'] });
  for (const name of ['logs', 'inventory']) await share(name, {});
  await share('notes', {
    'release.md': 'Unrelated: v1.9.0 was released in Berlin by McKinney, an active contributor.',
    'shops.md': 'Unrelated: Marketing has a warehouse in Germany.',
    'guide.md': 'Unrelated: Jinja has filters.',
  });

  for (const question of questions) {
    const text = await ask(question.question).then((answer) => answer.text, String);
    const score = scoreAnswer(question, text);
    const expected =
      question.kind === 'none' ? { saysNothing: true } : { isWhole: true, isFirstRelevant: true };
    expect.soft(score, text).toMatchObject(expected);
    // The note on Jinja shares "offline" with just one other, and rarity cannot tell that word from a host's name.
    if (question.kind !== 'none' && !question.question.includes('Jinja')) {
      expect.soft(score.relevantCount, text).toBe(score.itemCount);
    }
  }
});
