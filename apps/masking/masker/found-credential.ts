/** The position of a credential in a text. */
export interface FoundCredential {
  readonly start: number;
  readonly end: number;
  /** The name of a rule in `rules.ts`, or of a secretlint rule, such as `github`. */
  readonly kind: string;
  /** Set if only this name beside the value makes it a credential. */
  readonly field?: string | undefined;
  /** The quotation mark that the mask of a number needs, so that JSON stays valid. */
  readonly quote?: string | undefined;
}
