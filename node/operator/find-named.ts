import { accept, type Checked, type ErrorCode, refuse } from '../../protocol/errors.ts';
import { isDid } from '../../protocol/identity/did.ts';
import { nameMachines } from '../../protocol/machines/index.ts';

/** Resolves a name, DID suffix, `NAME/SUFFIX` or full DID to a DID. Names are not unique, so an ambiguous one is an error. */
export function findByNameOrDid(
  all: readonly {
    readonly did: string;
    readonly name?: string | undefined;
    readonly state?: string;
    readonly isRetired?: boolean;
  }[],
  said: string,
  code: ErrorCode,
): Checked<string> {
  if (isDid(said)) return accept(said);
  const end = said.replace(/^…/, '');
  const [, prefix, suffix] = /^(.*)\/([^/]{6,})$/.exec(said) ?? [];

  function isPrintedName({ did, name }: (typeof all)[number]): boolean {
    const plain = nameMachines(new Map([[did, name]])).get(did);
    return (
      plain === said ||
      (suffix !== undefined && did.endsWith(suffix) && [plain, name, 'node'].includes(prefix))
    );
  }
  const exact = all.filter(({ did, name }) => name === said || (end.length >= 6 && did.endsWith(end)));
  const matches = exact.length > 0 ? exact : all.filter(isPrintedName);
  // Answers print the plain name again once its other bearers are gone.
  const current = matches.filter(({ state, isRetired }) => state !== 'removed' && !isRetired);
  const dids = (current.length > 0 ? current : matches).map(({ did }) => did);
  if (dids.length === 1) return accept(dids[0]!);
  if (dids.length === 0) return refuse(code, `This node knows no agent or node called "${said}".`);
  return refuse(
    code,
    `"${said}" matches ${dids.length} agents or nodes. Specify one of ${dids.slice(0, 8).join(', ')}.`,
  );
}
