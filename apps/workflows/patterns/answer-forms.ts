/**
 * Parses the answers that control a workflow. They are a word or a few lines, so that small LLMs and shell scripts can
 * produce them.
 */
import { outputText, plainAnswer } from '../definition/placeholders.ts';

/** Strips the Markdown that models put before and around a leading word. */
export function bareStart(output: unknown): string {
  // `1. **Yes**` becomes `Yes`.
  return outputText(output)
    .replace(/^[\s*#>`"'-]*(?:\d+\.\s+\**)?([^\n*`]*)[*`]*/, '$1')
    .trim();
}

/** Returns the option that an answer equals or starts with. "not billing" matches none. */
export function readOption(output: unknown, options: readonly string[]): string | undefined {
  const said = plainAnswer(bareStart(output));
  return options
    .toSorted((a, b) => b.length - a.length)
    .find(
      (option) =>
        said.startsWith(plainAnswer(option)) &&
        /^($|\s*[\n:;(–—]|[.,!]\s| - )/.test(said.slice(plainAnswer(option).length)),
    );
}

/** Whether an answer is a short, unconditional agreement, such as "AGREE" or "I agree, Leaf it is". */
export function isAgreement(output: unknown): boolean {
  const said = bareStart(output);
  const hasReservation =
    /\b(but|however|(al)?though|if|unless|except|provided|instead|not|only|part\w*|disagree)\b|n['’]t|\?/i.test(
      said,
    );
  return /^(yes\W+)?((i|we) (fully )?)?agreed?\b/i.test(said) && said.length <= 200 && !hasReservation;
}

/** Lines `name: text`. A line that begins with no name belongs to the one before. */
export function readNamedLines(output: unknown, names: readonly string[]): ReadonlyMap<string, string> {
  const found = new Map<string, string>();
  let current: string | undefined;
  for (const line of outputText(output).split('\n')) {
    const [head = '', ...rest] = bareStart(line).split(':');
    const name =
      rest.length === 0 ? undefined : names.find((name) => name.toLowerCase() === plainAnswer(head));
    current = name ?? current;
    if (current !== undefined) {
      const addedText = name ? rest.join(':').trim() : line;
      found.set(current, `${found.get(current) ?? ''}\n${addedText}`.trim());
    }
  }
  return found;
}

export function describeMembers(
  members: Readonly<Record<string, { readonly who: string }>>,
): Record<string, string> {
  return Object.fromEntries(Object.entries(members).map(([name, { who }]) => [name, who]));
}
