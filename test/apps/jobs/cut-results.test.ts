/** Results of `ask_each` that do not fit into the lead's context window. */
import { expect, test } from 'vitest';
import { exitCodeOfJob } from '../../../cli/ask/print-outcome.ts';
import { research, share } from './research-world.ts';
import { quoted } from './team-world.ts';

const question = 'Does it renew?';
const filler = 'The parties agree on many things. ';
const files = Object.fromEntries(
  ['a', 'b', 'c'].map((name) => [`legal/${name}.pdf`, ['It renews.', filler.repeat(60)]]),
);
const askAgain = (text: string) => ({ tool: 'ask_each', input: { question: text, path: 'legal/c.pdf' } });

test.each([
  ['does nothing more', 1, undefined],
  ['asks the file another question', 1, askAgain('Who signed?')],
  ['asks the file again', 0, askAgain(question)],
  ['reads the file', 0, { tool: 'read_document', input: { owner: 'office', file: 'legal/c.pdf' } }],
])('if a result is cut and the lead %s, the exit code is %i', (_, code, next) => {
  let step = 0;
  return research(
    (call) => {
      if (call.prompt.includes('You read one file')) {
        return quoted(call, 'question') === question ? `It renews. ${filler.repeat(109)}` : 'Ann signed.';
      }
      return [{ tool: 'ask_each', input: { question } }, next][step++] ?? 'It renews [1].';
    },
    async ({ ask }) => {
      await share('office', files);
      const result = await ask('Which contracts renew?');
      expect(result.text).toContain('Only 2 of 3 results');
      expect(exitCodeOfJob({ result, lost: [] })).toBe(code);
      expect(result.open.join().includes('1 file: office: legal/c.pdf')).toBe(code === 1);
    },
  );
});
