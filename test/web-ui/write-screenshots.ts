/** `node test/web-ui/write-screenshots.ts`: regenerates the manual's pictures of the chat, with a scripted model. */
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { readQuoted } from '../models/plausible-model.ts';
import { launchBrowser } from './browser.ts';
import { startChatScene, twoOwnerQuestion } from './chat-scene.ts';
import { linkOf } from './scene.ts';

process.env.AMPMESH_HOME = mkdtempSync(join(tmpdir(), 'ampmesh-screenshots-'));
const scene = await startChatScene();
scene.script.reply = ({ text, results }) => {
  if (results.length === 0) return undefined;
  const cite = (words: string) =>
    readQuoted(text)
      .find((one) => one.text.includes(words))!
      .label.split(' ')[0];
  return {
    text: `**Garrick Hulme** ${cite('Hulme')}.\n\nTobin Wrayford, a kettle operator, was scalded on 13 October 2026, when the KV-40 steam valve of kettle 2 failed ${cite('KV-40')}. The staff directory says that he reports to Garrick Hulme ${cite('Hulme')}.`,
  };
};
const browser = await launchBrowser();
try {
  const page = await browser.newPage({ viewport: { width: 1280, height: 640 } });
  const save = (name: string) =>
    page.screenshot({ path: fileURLToPath(new URL(`../../docs/${name}.png`, import.meta.url)) });
  await page.goto(await linkOf(await scene.addPerson('ada', ['ask', 'watch'])));
  await page.getByLabel('Your question').fill(twoOwnerQuestion);
  await page.keyboard.press('Enter');
  await page.getByRole('button', { name: /^Source \d: accident-report/ }).click({ timeout: 120_000 });
  await page.getByText('Original PDF').waitFor();
  await page.getByTitle('Answering').waitFor({ state: 'detached' });
  await save('web-ui');
  await page.keyboard.press('Escape');
  await page.getByText('How was this answered?').click();
  await save('web-ui-how');
  await page.keyboard.press('Escape');
  await page.getByRole('link', { name: 'Shared', exact: true }).click();
  await page.getByText('Ready').first().waitFor();
  await save('web-ui-shared');
} finally {
  await browser.close();
  await scene.stop();
}
