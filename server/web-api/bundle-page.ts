/** The script of a page, `….page.ts`, with all that it imports. The published package holds it ready as `….page.js`. */
import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';

/**
 * Bundles a browser app. @param path the path of its source file; in an installed package the prebuilt bundle is used
 */
export async function bundlePage(path: string, onInputs?: (paths: string[]) => void): Promise<string> {
  if (import.meta.url.endsWith('.js')) return readFileSync(path.replace(/\.ts$/, '.js'), 'utf8');
  const { build } = await import('esbuild');
  const { outputFiles, metafile } = await build({
    entryPoints: [path],
    bundle: true,
    format: 'esm',
    loader: { '.woff2': 'binary', '.css': 'text' },
    minify: true,
    write: false,
    metafile: true,
    plugins: [
      {
        // Our modules have no import side effects, so unused re-exports can be dropped.
        name: 'only-what-is-used',
        setup: (hooks) =>
          hooks.onResolve({ filter: /^\..*\.ts$/ }, (args) => ({
            path: resolve(args.resolveDir, args.path),
            sideEffects: false,
          })),
      },
    ],
  });
  onInputs?.(Object.keys(metafile.inputs).map((input) => resolve(input)));
  return outputFiles[0]!.text;
}
