/** What a command has printed. `command-share.ts` runs it. */
import type { Entry } from '../../scan/scan.ts';
import type { SourceInput, SourceKind } from '../../source.ts';
import { wrapText } from '../log/open-text.ts';

export interface Output extends SourceInput {
  readonly kind: 'output';
  readonly text: string;
  /** The paths of logs that get its lines too, and that another source shares. */
  readonly copiedTo?: readonly string[] | undefined;
}

/** An output that is already split into records. */
export interface Entries extends SourceInput {
  readonly kind: 'entries';
  readonly entries: readonly Entry[];
}

export const outputKind: SourceKind<Output> = {
  needsConsent: true,
  lines: { kind: 'command', open: ({ text }) => wrapText(text) },
};

export const entriesKind: SourceKind<Entries> = {
  scan({ entries }, { collector }) {
    for (const entry of entries) collector.add(entry);
  },
};
