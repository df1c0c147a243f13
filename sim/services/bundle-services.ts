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

/** Modules that the services import, but never use in a simulation. Express is replaced. */
const external = ['express', 'undici', 'ai', '@ai-sdk/*', '@huggingface/*', '@pydantic/*', 'jsonc-parser'];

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
    external,
  });
  return outputFiles[0]!.text;
}
