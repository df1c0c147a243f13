interface SignedRecord {
  readonly at: number;
  readonly sig: string;
}

/** Whether a record is no newer than the known one. The signature breaks a tie, so that all nodes keep the same record. */
export function isOutdated({ at, sig }: SignedRecord, known: SignedRecord | undefined): boolean {
  if (known === undefined) return false;
  return at === known.at ? sig <= known.sig : at < known.at;
}
