import { isDid } from '../../protocol/did.ts';
import { accept, type Checked, type ErrorCode, refuse } from '../../protocol/errors.ts';

/** The DID that a person means by a name, by the end of a DID, or by a whole one. Names are chosen freely, so two may fit. */
export function findByNameOrDid(
  all: readonly { readonly did: string; readonly name?: string | undefined }[],
  said: string,
  code: ErrorCode,
): Checked<string> {
  if (isDid(said)) return accept(said);
  const end = said.replace(/^…/, '');
  const dids = all
    .filter(({ did, name }) => name === said || (end.length >= 6 && did.endsWith(end)))
    .map(({ did }) => did);
  if (dids.length === 1) return accept(dids[0]!);
  if (dids.length === 0) return refuse(code, `Nobody here is called "${said}".`);
  return refuse(code, `"${said}" fits ${dids.length}; give one of ${dids.slice(0, 8).join(', ')}.`);
}
