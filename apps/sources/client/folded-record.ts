import type { SourceRecord } from '../../../protocol/sources/index.ts';

/** A record that stands for the records of several machines. */
export interface FoldedRecord extends SourceRecord {
  /** For example `60 of 200 machines: web[001-060]`. */
  readonly spread?: string | undefined;
}
