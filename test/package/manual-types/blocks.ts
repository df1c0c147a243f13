/**
 * Turns the code blocks of a manual into files for a type checker. The same rules hold in both languages:
 *
 * - Every block may use the names of the prelude. A block without imports may also use the exports of ampmesh.
 * - A block that ends with a comma is a list of options.
 * - A block may import each block of its page whose first line names a file.
 * - Parameters and variables need no annotations.
 */
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { onTestFinished } from 'vitest';
import { fromRoot } from '../../harness/integration-mesh.ts';
import { type Block, findBlocks, type Page } from '../last-manual/manual.ts';

export interface PlacedBlock extends Block {
  readonly page: Page;
  /** A name for its file, without an extension. */
  readonly module: string;
  readonly hasImports: boolean;
  readonly isOptions: boolean;
}

export interface TypeCheck {
  readonly blockCount: number;
  /** Each begins with its page and line. */
  readonly errors: readonly string[];
}

export function placeBlocks(pages: readonly Page[], language: 'ts' | 'python'): PlacedBlock[] {
  const written = pages.filter(({ text }) => !text.startsWith('<!-- Generated'));
  return written.flatMap((page) =>
    findBlocks(page, language).map((block) => ({
      ...block,
      page,
      module: `${page.file.replaceAll(/\W/g, '_')}_${block.line}`,
      hasImports: /^(?:from \S+ )?import /m.test(block.code),
      isOptions: block.code.trimEnd().endsWith(','),
    })),
  );
}

/** Returns a folder for one test. It lies inside the project, so that imports of `ampmesh` reach this release. */
export function makeBlockFolder(): string {
  mkdirSync(fromRoot('.scratch'), { recursive: true });
  const folder = mkdtempSync(fromRoot('.scratch/blocks-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  return folder;
}
