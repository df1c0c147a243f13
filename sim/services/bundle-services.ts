/** The code of `runner-code.ts` and `model-code.ts` as one CommonJS module, for a scenario's own realm. */
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { fileURLToPath } from 'node:url';

/** A built package has no sources, so its build puts the bundle here. */
export const serviceBundlePath = 'sim/services/services.cjs';

/** Each is evaluated at its first use. */
const entry = `
exports.runners = () => require('./runner-code.ts');
exports.models = () => require('./model-code.ts');`;

/** Options of esbuild that leave out the large libraries which the services can load, but never do in a simulation. */
export const withoutUnusedLibraries = {
  external: ['undici', 'ai', '@ai-sdk/*', '@huggingface/*', '@pydantic/*'],
  alias: { express: fileURLToPath(new URL('./express-stand-in.ts', import.meta.url)) },
};

export function bundleServices(): string {
  if (import.meta.url.endsWith('.js')) {
    return readFileSync(new URL(`../../${serviceBundlePath}`, import.meta.url), 'utf8');
  }

  const { buildSync }: typeof import('esbuild') = createRequire(import.meta.url)('esbuild');
  const { outputFiles } = buildSync({
    stdin: { contents: entry, resolveDir: fileURLToPath(new URL('.', import.meta.url)) },
    bundle: true,
    platform: 'node',
    format: 'cjs',
    target: 'esnext',
    minifyWhitespace: true,
    lineLimit: 160,
    legalComments: 'none',
    write: false,
    logLevel: 'error',
    // The default file of jsonc-parser loads its parts in a way that no bundler follows.
    mainFields: ['module', 'main'],
    ...withoutUnusedLibraries,
  });
  return outputFiles[0]!.text;
}
