/** `npm run schema`: regenerates `protocol/schema/` and `docs/reference/`. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { fillPermissionsDoc } from '../node/permissions/permissions-doc.ts';
import { referenceFolder, renderReference } from './reference/index.ts';
import { fillPage } from './schema/protocol-page.ts';
import { renderSchemas } from './schema/schema-export.ts';

const folder = new URL('../protocol/schema/', import.meta.url);
mkdirSync(folder, { recursive: true });
for (const [name, text] of renderSchemas()) writeFileSync(new URL(name, folder), text);
for (const [name, text] of Object.entries(await renderReference())) {
  writeFileSync(new URL(name, referenceFolder), text);
}

for (const [name, fill] of [
  ['protocol.md', fillPage],
  ['permissions.md', fillPermissionsDoc],
] as const) {
  const page = new URL(name, referenceFolder);
  writeFileSync(page, fill(readFileSync(page, 'utf8')));
}
