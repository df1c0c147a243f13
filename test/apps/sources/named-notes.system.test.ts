/** Notes in several folders that only single rare names link. All data is invented. */
import { expect, test } from 'vitest';
import { startSourceMesh } from './source-mesh.ts';

const folders = {
  shipping: [
    'The labels come from Tarnwick.',
    'Parcels leave at four.',
    'Pallets are counted on Fridays.',
    'The dock door sticks in winter.',
    'Returns go to the back room.',
  ],
  platform: [
    'Tarnwick runs on Osmere.',
    'Backups start at midnight.',
    'The wiki needs a login.',
    'Laptops are replaced every third year.',
    'Mail is kept for a decade.',
  ],
  facilities: [
    'Osmere was switched off on Tuesday.',
    'The lift is serviced in May.',
    'Visitors sign in at the desk.',
    'The kitchen gets fruit on Mondays.',
    'Bicycles belong in the yard.',
  ],
};

test('without an LLM, an answer has all three notes of the chain, and no other', async () => {
  const { share, ask } = await startSourceMesh();
  for (const [name, notes] of Object.entries(folders)) {
    await share(name, Object.fromEntries(notes.map((note, at) => [`${at}.md`, note])), { include: [] });
  }

  for (const question of ['Why are the labels missing?', 'Where do the labels come from?']) {
    const { text } = await ask(question);
    const shown = Object.values(folders)
      .flat()
      .filter((note) => text.includes(note));
    expect(shown, question).toEqual(Object.values(folders).map(([first]) => first));
  }
});
