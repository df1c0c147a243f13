/** Type-checks the TypeScript blocks of a manual against the source of this release, by the rules of `blocks.ts`. */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { API, type Diagnostic } from 'typescript/sync';
import { fromRoot } from '../../harness/integration-mesh.ts';
import { listExports, type Page, writeNamedFiles } from '../last-manual/manual.ts';
import { makeBlockFolder, type PlacedBlock, placeBlocks, type TypeCheck } from './blocks.ts';

const prelude = join(import.meta.dirname, 'prelude.ts');
const preludeNames = readFileSync(prelude, 'utf8').match(
  /(?<=^export (?:declare )?(?:const|function|class|\{ default as|\{(?! default)) )\w+/gm,
)!;

/** If several export a name, the first one counts. */
const entryPoints = [
  ['ampmesh', 'index.ts'],
  ['ampmesh/client', 'client.ts'],
  ['ampmesh/testing', 'testing/index.ts'],
].map(([from, file]) => ({ from: from!, names: listExports(readFileSync(fromRoot(file!), 'utf8')) }));

const compilerOptions = {
  target: 'esnext',
  lib: ['esnext'],
  module: 'nodenext',
  moduleDetection: 'force',
  types: ['node'],
  strict: true,
  allowImportingTsExtensions: true,
  erasableSyntaxOnly: true,
  noEmit: true,
};

/** A variable or a parameter implicitly has the type `any`. */
const unannotatedCodes = [7005, 7006, 7031, 7034];

export function checkTypeScript(pages: readonly Page[]): TypeCheck {
  const folder = makeBlockFolder();
  writeNamedFiles(pages, folder);
  const blocks = new Map(placeBlocks(pages, 'ts').map((block) => [writeBlock(block, folder), block]));
  const paths = [...blocks.keys()];

  // Unlike `tsc`, the API checks only these files, and not the whole source behind their imports.
  using api = new API({ cwd: folder });
  const { options } = api.parseJsonConfigFileContent(
    { compilerOptions, files: paths },
    { configDirectory: folder },
  );
  const program = api.createProgram(paths, options);

  const errors = [...program.getSyntacticDiagnostics(paths), ...program.getSemanticDiagnostics(paths)]
    .filter(({ code }) => !unannotatedCodes.includes(code))
    .map((error) => {
      const { page, line } = blocks.get(error.fileName!)!;
      return `${page.file}:${line + error.startPosition!.line} ${describe(error)}`;
    });
  return { blockCount: blocks.size, errors };
}

function writeBlock(block: PlacedBlock, folder: string): string {
  const path = join(folder, basename(block.page.file, '.md'), `${block.module}.ts`);
  mkdirSync(dirname(path), { recursive: true });

  // The imports come last, so that each line keeps its number.
  const code = block.isOptions ? `({ ${block.code} }) satisfies import('${prelude}').Options;` : block.code;
  writeFileSync(path, [code, ...listMissingImports(block)].join('\n'));

  // A file that the page imports, but does not show, is the reader's own.
  for (const name of block.code.match(/(?<= from ')\.\/[\w-]+\.ts/g) ?? []) {
    const imported = join(dirname(path), name);
    if (!existsSync(imported)) writeFileSync(imported, `export * from '${prelude}';`);
  }
  return path;
}

function listMissingImports({ code, hasImports }: PlacedBlock): string[] {
  const declarations = code.match(
    /^import .* from|^(?:export )?(?:async )?(?:const|let|function|class) (?:\{.*?\}|\[.*?\]|\w+)/gm,
  );
  const declared = new Set(declarations?.join(' ').match(/\w+/g));
  const free = new Set(code.match(/\w+/g)).difference(declared);

  const sources = [{ from: prelude, names: preludeNames }, ...(hasImports ? [] : entryPoints)];
  return [...free].flatMap((name) => {
    const source = sources.find(({ names }) => names.includes(name));
    return source === undefined ? [] : `import { ${name} } from '${source.from}';`;
  });
}

function describe({ text, messageChain = [] }: Diagnostic): string {
  return [text, ...messageChain.map(describe)].join(' ');
}
