/** The bundled libraries are not installed beside the package, so it carries their licences and a CycloneDX SBOM. */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { readProjectVersion } from '../node/package-info.ts';

interface Library {
  readonly name: string;
  readonly version: string;
  readonly license: string;
  readonly text: string;
}

/** @param inputs the files in the bundles. @throws Error for a library without the text of its licence */
export function describeBundle(inputs: readonly string[], dist: string): void {
  const folders = new Set(
    inputs.flatMap((path) => /^.*node_modules\/(@[^/]+\/)?[^/]+/.exec(path.replaceAll('\\', '/'))?.[0] ?? []),
  );
  const byId = new Map(
    [...folders].map(readLibrary).map((library) => [`${library.name}@${library.version}`, library]),
  );
  const libraries = [...byId.keys()].sort().map((id) => byId.get(id)!);
  const missing = libraries.filter(({ text }) => text === '').map(({ name }) => name);
  if (missing.length > 0) {
    throw new Error(`These bundled libraries have no licence text: ${missing.join(', ')}.`);
  }
  const sections = libraries.map(
    ({ name, version, license, text }) => `${name} ${version} (${license})\n\n${text}\n`,
  );
  writeFileSync(join(dist, 'LICENSES.txt'), sections.join('\n-----\n\n'));
  const sbom = {
    bomFormat: 'CycloneDX',
    specVersion: '1.6',
    version: 1,
    metadata: { component: { type: 'application', name: 'ampmesh', version: readProjectVersion() } },
    components: libraries.map(({ name, version, license }) => ({
      type: 'library',
      name,
      version,
      purl: `pkg:npm/${name.replace('@', '%40')}@${version}`,
      licenses: [{ expression: license }],
    })),
  };
  writeFileSync(join(dist, 'sbom.cdx.json'), `${JSON.stringify(sbom, null, 2)}\n`);
}

function readLibrary(folder: string): Library {
  const read = (file: string) => readFileSync(join(folder, file), 'utf8');
  const { name, version, license, licenses } = JSON.parse(read('package.json'));
  const files = readdirSync(folder).filter((file) => /^(licen[cs]e|notice|copying)/i.test(file));
  const own = files.map(read).join('\n\n').trim();
  // A file this short only links to its licence.
  const isMit = own.length < 300 && /\bMIT\b/.test(license);
  const isApache = own.length < 300 && license === 'Apache-2.0';
  let terms = '';
  if (isMit) terms = writeMitLicence(name);
  else if (isApache) terms = writeApacheLicence(name);

  const text = `${own}\n\n${terms}`.trim();
  return { name, version, license: license ?? licenses?.[0]?.type, text };
}

/** For a library that names this licence but lacks its text. The terms are the same in every copy. */
function writeMitLicence(name: string): string {
  const copy = readFileSync(new URL('../node_modules/commander/LICENSE', import.meta.url), 'utf8');
  return `Copyright (c) the authors of ${name}\n\n${copy.slice(copy.indexOf('Permission is hereby granted')).trim()}`;
}

/** The same for the licence that this project has too. */
function writeApacheLicence(name: string): string {
  const [terms] = readFileSync(new URL('../LICENSE', import.meta.url), 'utf8').split('END OF TERMS');
  return `Copyright (c) the authors of ${name}\n\n${terms!.trim()}`;
}
