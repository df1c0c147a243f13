import { createInterface } from 'node:readline';
import { note } from './screen.ts';

/** Asks a yes-or-no question on the terminal. Anything but "y" or "yes" means no. */
export async function confirm(question: string, signal?: AbortSignal): Promise<boolean> {
  return /^y(es)?$/i.test(await askLine(`${question} [y/N]`, signal));
}

/** Returns an empty text at the end of the input. */
export async function askLine(question: string, signal?: AbortSignal): Promise<string> {
  note(question);
  const lines = createInterface({ input: process.stdin, signal });
  const { value = '' } = await lines[Symbol.asyncIterator]().next();
  lines.close();
  return value.trim();
}
