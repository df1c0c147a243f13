/** A scripted LLM that only repeats what it is shown, so that a test can count the facts that reach an answer. */
import { type Call, quoted, type Reply } from './team-world.ts';

export function repeat(call: Call): Reply {
  const { kind, prompt } = call;
  if (kind === 'plan') return { plan: { action: 'answer' } };
  if (kind === 'notes') {
    const offered = [...prompt.matchAll(/^(\d+)\. (.*)$/gm)].slice(-12);
    return { notes: offered.filter(([line]) => !line.includes('Confidential')).map(([, at]) => Number(at)) };
  }
  if (kind !== 'facts') return 'See the sources.';
  const lines = quoted(call, 'your document')!.split('\n');
  const given = quoted(call, 'facts that you have given') ?? '';
  const claims = lines.map((line) => ({
    quotation: line.split(' ', 4).join(' '),
    fact: line.split(' ').slice(0, 18).join(' '),
  }));
  return { facts: claims.filter(({ fact }) => !given.includes(fact)) };
}

/** The prompt from which the answer was written. */
export const lastPrompt = (calls: readonly Call[]) => calls.findLast(({ kind }) => kind === 'text')!.prompt;
