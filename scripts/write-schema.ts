/** Writes `protocol/schema/` and the generated parts of `docs/protocol.md` and `docs/permissions.md` anew: `npm run schema`. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { fillPermissionsDoc } from '../node/permissions/permissions-doc.ts';
import { fillPage } from './schema/protocol-page.ts';
import { renderSchemas } from './schema/schema-export.ts';

const folder = new URL('../protocol/schema/', import.meta.url);
mkdirSync(folder, { recursive: true });
for (const [name, text] of renderSchemas()) writeFileSync(new URL(name, folder), text);

for (const [name, fill] of [
  ['protocol.md', fillPage],
  ['permissions.md', fillPermissionsDoc],
] as const) {
  const page = new URL(`../docs/${name}`, import.meta.url);
  writeFileSync(page, fill(readFileSync(page, 'utf8')));
}
