/** What an operation gets of a repository. It names only commits and files that the share's rules allow. */
import type { Gap } from '../../../../protocol/sources/index.ts';
import type { SourceInput } from '../../source.ts';
import type { Move } from './read-arrivals.ts';
import type { Commit } from './read-history.ts';
import type { Candidates } from './word-index.ts';

export interface GitInput extends SourceInput {
  readonly kind: 'git';
  readonly folder: string;
  /** Turns a path in the repository into one in the share. */
  readonly prefix: string;
  readonly head: string;
  /** Changes whenever other paths are left out. */
  readonly rules: string;
  /** The newest first. */
  readonly commits: readonly Commit[];
  readonly moves: readonly Move[];
  readonly gaps: readonly Gap[];
  readonly commitsNotice?: string | undefined;
  readonly messagesNotice?: string | undefined;
  readonly filesNotice?: string | undefined;
  /** Why nothing was read. */
  readonly problem?: string;
  /** For a query: the tags of each commit that has any. */
  readonly tags?: Readonly<Record<string, string>>;
  /** For a lookup. */
  readonly candidates?: Candidates;
  /** For a lookup: the committed files that the share serves now. */
  readonly files: readonly string[];
}
