import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { oneLine } from '../../../protocol/models/fence.ts';
import { findAppArmorAdvice } from './apparmor.ts';

export interface BubblewrapProblem {
  readonly why: string;
  /** The remedy, if this machine has a known obstacle. */
  readonly advice: string | undefined;
  readonly cause: unknown;
}

/** Runs a short command of bubblewrap, and returns why it fails. */
export async function tryBubblewrap(
  [program, ...args]: readonly string[],
  env: NodeJS.ProcessEnv,
): Promise<BubblewrapProblem | undefined> {
  try {
    await promisify(execFile)(program!, args, { timeout: 30_000, env });
    return undefined;
  } catch (cause) {
    const { code, stderr = '' } = cause as { code?: unknown; stderr?: string };
    if (code === 'ENOENT') return { why: 'bubblewrap is not installed', advice: undefined, cause };
    return { why: oneLine(stderr || String(code), 300), advice: findAppArmorAdvice(), cause };
  }
}
