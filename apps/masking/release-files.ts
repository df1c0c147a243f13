/** The one exit for files. Shares, bundles and attachments send only what it releases. */
import { createReadStream, realpathSync, statSync } from 'node:fs';
import { dirname } from 'node:path';
import { contextualKinds, findCredentials, type MaskInit } from './credentials.ts';
import { type ExitInit, openExit, type Receivers } from './exit.ts';
import { findSecretCells } from './mask-file.ts';
import type { Withheld, Withholding } from './withheld.ts';

export interface ReleaseInit extends ExitInit, MaskInit {
  /** The paths that the user typed as files. They are always released. */
  readonly named?: readonly string[] | undefined;
  /** Judges compressed content. */
  readonly checkPacked?: (path: string) => Promise<Withholding | undefined>;
}

export interface Release {
  readonly released: readonly string[];
  readonly withheld: readonly Withheld[];
}

const chunkBytes = 2 ** 20;
/** Longer than the part of any credential by which it is recognised. */
const overlapChars = 8_192;

/**
 * Decides which of these files may leave the machine unchanged. Both lists have the paths as they were given.
 * Never rejects: a file that cannot be checked is withheld. The caller must tell the user of `withheld`.
 */
export async function releaseFiles(
  paths: readonly string[],
  receivers: Receivers,
  init: ReleaseInit = {},
): Promise<Release> {
  const exit = openExit(receivers, init);
  const named = new Set(init.named);
  const folders = new Map<string, Withholding | undefined>();
  const verdicts = new Map<string, Withholding>();
  const passed: { given: string; path: string; bytes: number }[] = [];

  function checkFolder(path: string): Withholding | undefined {
    if (dirname(path) === path) return undefined;
    if (!folders.has(path)) folders.set(path, checkFolder(dirname(path)) ?? exit.check(path, true));
    return folders.get(path);
  }

  for (const given of paths.filter((path) => !named.has(path))) {
    try {
      const path = realpathSync(given);
      let verdict = checkFolder(dirname(path)) ?? exit.check(path, false);
      verdict ??= await checkContent(path, init);
      verdict ??= await init.checkPacked?.(path);
      if (verdict === undefined) passed.push({ given, path, bytes: statSync(path).size });
      else verdicts.set(given, verdict);
    } catch (error) {
      const { code, message } = error as NodeJS.ErrnoException;
      verdicts.set(given, { rule: 'unchecked', reason: `cannot be checked (${code ?? message})` });
    }
  }

  for (const [{ given }, verdict] of exit.findCopies(passed)) verdicts.set(given, verdict);

  return {
    released: paths.filter((path) => !verdicts.has(path)),
    withheld: [...verdicts].map(([path, verdict]) => ({ path, ...verdict })),
  };
}

/** Compressed content, as in PDF and Office files, is not unpacked. */
export async function checkContent(
  path: string,
  { isCode, unmask }: ReleaseInit,
): Promise<Withholding | undefined> {
  if (!statSync(path).isFile()) return { rule: 'unchecked', reason: 'is not a regular file' };

  let text = '';
  for await (const chunk of createReadStream(path, { encoding: 'latin1', highWaterMark: chunkBytes })) {
    const hasHeader = text === '' && !isCode;
    // Credentials are ASCII, so UTF-16 differs only in its zero bytes.
    text = text.slice(-overlapChars) + (chunk as string).replaceAll('\0', '');
    const cells = hasHeader ? findSecretCells(path, text, { unmask }) : [];
    const isUsualInCode = (kind: string) => isCode && contextualKinds.includes(kind);
    const found = [...cells, ...(await findCredentials(text, { unmask }))].find(
      ({ kind }) => !isUsualInCode(kind),
    );
    if (found !== undefined) return { rule: 'credential', reason: `contains a credential (${found.kind})` };
  }
  return undefined;
}
