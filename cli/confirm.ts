import { createInterface } from 'node:readline';
import { note } from './screen.ts';

/** Asks a yes-or-no question on the terminal. Anything but "y" or "yes" means no. */
export async function confirm(question: string, signal?: AbortSignal): Promise<boolean> {
  note(`${question} [y/N]`);
  const lines = createInterface({ input: process.stdin, signal });
  const { value = '' } = await lines[Symbol.asyncIterator]().next();
  lines.close();
  return /^y(es)?$/i.test(value.trim());
}
