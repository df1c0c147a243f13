/** What a bundle leaves out, and how the user is told. */
import { AmpError } from '../../../protocol/errors.ts';
import type { Withholding } from '../../masking/withheld.ts';

export interface Omission {
  readonly rule: Withholding['rule'] | 'ignored' | 'generated' | 'env-file' | 'workspace';
  /** Completes a sentence that starts with the path. */
  readonly reason: string;
}

export interface Omitted extends Omission {
  /** A folder ends with `/`, and stands for all that it holds. */
  readonly path: string;
}

const secretRules: readonly Omission['rule'][] = ['secret-name', 'credential', 'node-data', 'env-file'];

export const leaveOut = 'Name it in .deployignore.';

export const mayHoldSecrets = ({ rule }: Omission) => secretRules.includes(rule);

/** The error for a project that cannot be deployed as it is. */
export function refuseProject(what: string, todo: string): AmpError {
  return new AmpError('AMP-1502', what, {}, undefined, todo);
}

/** Finds the entry for this file, or for a folder around it. */
export function findOmission(omitted: readonly Omitted[], file: string): Omitted | undefined {
  return omitted.find(({ path }) => path === file || (path.endsWith('/') && file.startsWith(path)));
}

/** One line for each reason, with all its paths. */
export function describeOmitted(omitted: readonly Omitted[]): readonly string[] {
  const groups = Map.groupBy(omitted, (omission) => (mayHoldSecrets(omission) ? undefined : omission.reason));

  return [...groups].map(([reason, group]) => {
    const paths = group.map(({ path }) => path).join(', ');
    return reason === undefined
      ? `Left out, because they may hold secrets: ${paths}. --env and --env-file pass secrets.`
      : `Left out, because ${group.length === 1 ? 'it' : 'each'} ${reason}: ${paths}`;
  });
}
