import { isDid } from '../../protocol/did.ts';
import { accept, type Checked, type ErrorCode, refuse } from '../../protocol/errors.ts';

/** Resolves a name, DID suffix or full DID to a DID. Names are not unique, so an ambiguous one is an error. */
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
  if (dids.length === 0) return refuse(code, `This node knows no agent or node called "${said}".`);
  return refuse(
    code,
    `"${said}" matches ${dids.length} agents or nodes. Specify one of ${dids.slice(0, 8).join(', ')}.`,
  );
}
