/**
 * A host supplies its own client to deployed code, but hosts before 0.11.0 do so only under the name `ampmesh/client`. That
 * entry point has every name of `ampmesh`, so a bundle's files import it instead. Lines keep their numbers.
 */
import type { Location, Plugin } from 'esbuild';
import { requireLibrary } from '../../../node/internal.ts';
import type { BundleFile } from './archive.ts';

const sourceFile = /\.m?[jt]s$/;
const rootName = /(['"`])ampmesh\1/;
const lineBreak = /(?<=\n|\r(?!\n)|\u2028|\u2029)/;

/** Returns the file with `ampmesh/client` in place of `ampmesh` in its imports. Comments and other strings stay. */
export async function redirectRootImports(file: BundleFile): Promise<BundleFile> {
  if (!sourceFile.test(file.path)) return file;

  let text = Buffer.from(file.content).toString();
  // A file that is not UTF-8 would not survive the edit.
  if (!rootName.test(text) || !Buffer.from(text).equals(file.content)) return file;

  // The parser reports only the first import of a name.
  for (let found = await findRootImport(text); found !== undefined; found = await findRootImport(text))
    text = appendSubpath(text, found);

  return { ...file, content: Buffer.from(text) };
}

/** Returns `undefined` also if the text is no valid program. It may be data, and otherwise the host reports it. */
async function findRootImport(text: string): Promise<Location | undefined> {
  const pluginName = 'find-root-import';
  const warnAtRoot: Plugin = {
    name: pluginName,
    setup(hooks) {
      hooks.onResolve({ filter: /^/ }, ({ path }) => ({
        external: true,
        warnings: path === 'ampmesh' ? [{ text: path }] : [],
      }));
    },
  };

  requireLibrary('esbuild');
  const { build } = await import('esbuild');
  const built = await build({
    stdin: { contents: text, loader: 'ts' },
    // Node.js also keeps imports that nothing uses.
    tsconfigRaw: { compilerOptions: { verbatimModuleSyntax: true } },
    bundle: true,
    format: 'esm',
    write: false,
    logLevel: 'silent',
    plugins: [warnAtRoot],
  }).catch((error: unknown) => {
    if (error instanceof Error && 'errors' in error) return undefined;
    throw error;
  });

  return built?.warnings.find((warning) => warning.pluginName === pluginName)?.location ?? undefined;
}

/** The location covers the name with its quotes, and counts bytes. */
function appendSubpath(text: string, { line, column, length }: Location): string {
  const lines = text.split(lineBreak);
  const bytes = Buffer.from(lines[line - 1]!);
  const closingQuote = column + length - 1;

  lines[line - 1] = `${bytes.subarray(0, closingQuote)}/client${bytes.subarray(closingQuote)}`;
  return lines.join('');
}
