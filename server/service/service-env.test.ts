import { readFileSync, writeFileSync } from 'node:fs';
import { beforeEach, expect, test, vi } from 'vitest';
import { makeFolder } from '../../test/apps/sources/local-share.ts';
import { environmentFile } from './service-client.ts';
import { readServiceEnvFile, readServiceVariables, saveServiceVariables } from './service-file.ts';

beforeEach(() => {
  vi.stubEnv('AMPMESH_HOME', makeFolder());
  return () => void vi.unstubAllEnvs();
});

test.for(['utf8', 'utf16le'] as const)(
  'a file in %s with a byte order mark loses nothing',
  async (encoding) => {
    writeFileSync(environmentFile(), Buffer.from('\ufeffAPI_KEY=één\r\nZONE=2', encoding));
    await saveServiceVariables({ LANG: 'C' });
    expect(readServiceVariables()).toEqual({ API_KEY: 'één', ZONE: '2', LANG: 'C' });
  },
);

test('saving changes only the lines of its variables, and a cut value gets a warning', async () => {
  const kept = '# Renew in May\n# API_KEY=zero\nAPI_KEY=one#two\nNOTE="first\nOLD=inside"\n';
  writeFileSync(environmentFile(), `export TWICE=1\nOLD='a\nb'\n${kept}TWICE=2\n`);

  expect(await saveServiceVariables({ OLD: undefined, TWICE: "it's $&", API_KEY: 'one' })).toEqual([
    'OLD',
    'TWICE',
  ]);
  expect(readFileSync(environmentFile(), 'utf8')).toBe(`TWICE=\`it's $&\`\n${kept}`);
  expect(readServiceEnvFile().warnings).toContainEqual(expect.stringMatching(/^API_KEY .* is cut at "#"/));
});
