/** The regular expressions of `pattern` and `patternProperties`. The validator's caller chooses their engine. */

export interface Pattern {
  /** The validator's steps that matching one character costs. */
  readonly stepsPerChar: number;
  test(text: string): boolean;
}

/** Only for the user's own schemas, because JavaScript's engine can take exponential time. */
export function compileTrustedPattern(source: string): Pattern {
  const expression = toRegExp(source);
  return { stepsPerChar: 0, test: (text) => expression.test(text) };
}

function toRegExp(source: string): RegExp {
  try {
    return new RegExp(source, 'u');
  } catch {
    // The Unicode mode refuses needless escapes such as `\-`, which other languages allow.
    return new RegExp(source);
  }
}
