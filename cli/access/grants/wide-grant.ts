/** What an earlier release allowed by default, and an upgrade has kept. */
export interface WideGrant {
  readonly kind: string;
  /** The part, state or mesh that has it. */
  readonly name: string;
  /** A sentence that says what holds now. */
  readonly what: string;
  /** A sentence that says what `narrow` changes. */
  readonly change: string;
  /** The command with which the owner keeps it. */
  readonly keep: string;
  narrow(): Promise<void>;
}
