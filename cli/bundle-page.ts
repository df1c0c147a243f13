/** The script of a page, `….page.ts`, with all that it imports. The published package holds it ready as `….page.js`. */
import { readFileSync } from 'node:fs';

/** @param path of the source, also where only the package is there */
export async function bundlePage(path: string): Promise<string> {
  if (import.meta.url.endsWith('.js')) return readFileSync(path.replace(/\.ts$/, '.js'), 'utf8');
  const { build } = await import('esbuild');
  const { outputFiles } = await build({
    entryPoints: [path],
    bundle: true,
    format: 'esm',
    minify: true,
    write: false,
  });
  return outputFiles[0]!.text;
}
