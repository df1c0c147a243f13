/** Type-checks the Python blocks of a manual with mypy against the source of this release, by the rules of `blocks.ts`. */
import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { fromRoot } from '../../harness/integration-mesh.ts';
import { openTypeChecker } from '../../python/venv.ts';
import { type Page, writeNamedFiles } from '../last-manual/manual.ts';
import { makeBlockFolder, type PlacedBlock, placeBlocks, type TypeCheck } from './blocks.ts';

/** The frameworks that some blocks import are not installed, so their names have any type. */
const settings = `[mypy]
check_untyped_defs = true
follow_imports = silent
ignore_missing_imports = true

[mypy-ampmesh.*]
ignore_missing_imports = false
implicit_reexport = false
`;

export async function checkPython(pages: readonly Page[]): Promise<TypeCheck> {
  const folder = makeBlockFolder();
  const namedFolders = new Set(writeNamedFiles(pages, folder).map(dirname));
  const blocks = new Map(placeBlocks(pages, 'python').map((block) => [`${block.module}.py`, block]));
  for (const [file, block] of blocks) writeFileSync(join(folder, file), toModule(block));
  writeFileSync(join(folder, 'mypy.ini'), settings);

  const MYPYPATH = [fromRoot('python'), import.meta.dirname, ...namedFolders].join(delimiter);
  const words = ['-m', 'mypy', '--no-error-summary', ...blocks.keys()];
  const options = { cwd: folder, env: { ...process.env, MYPYPATH } };
  const report = await promisify(execFile)(await openTypeChecker(), words, options).then(
    () => [],
    (error: Error & { stdout: string }) => (error.stdout || error.message).trim().split('\n'),
  );

  const errors = report.map((error) =>
    error.replace(/^(\w+\.py):(\d+):/, (_, file: string, number: string) => {
      const { page, line } = blocks.get(file)!;
      return `${page.file}:${line + Number(number) - 1 - headerLineCount}`;
    }),
  );
  return { blockCount: blocks.size, errors };
}

const headerLineCount = 3;

/** The block becomes the body of a function, where it may use `await` and hide the names of the prelude. */
function toModule({ code, hasImports, isOptions }: PlacedBlock): string {
  const body = isOptions ? `await agent.form_coalition("", {}, ${code})` : code;
  return [
    'from prelude import *',
    hasImports ? '' : 'import asyncio, pandas, random; from ampmesh import *',
    'async def block() -> None:',
    body.replaceAll(/^( +)global /gm, '$1nonlocal ').replaceAll(/^/gm, '    '),
  ].join('\n');
}
