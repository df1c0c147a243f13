import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import type { AudienceRule } from '../../../protocol/privacy/index.ts';
import { openAudienceFile, writeAudienceFile } from './audience-file.ts';

const finance = ['finance'];
const both = ['finance', 'sam'];

test.each<[string, AudienceRule, AudienceRule, AudienceRule, AudienceRule]>([
  ['a forgotten audience', { audience: finance }, { audience: finance }, {}, { audience: finance }],
  ['an audience that was set later', {}, { audience: finance }, {}, { audience: finance }],
  [
    'another option',
    { audience: both },
    { audience: finance },
    { audience: both, allowsHosted: false },
    { audience: finance, allowsHosted: false },
  ],
  [
    'a further name',
    { audience: both },
    { audience: finance },
    { audience: [...both, 'ida'] },
    { audience: ['finance', 'ida'] },
  ],
  ['a name less', { audience: both }, { audience: both }, { audience: finance }, { audience: finance }],
  [
    'a forgotten ban',
    { audience: both, allowsHosted: false },
    { audience: both, allowsHosted: false },
    { audience: both },
    { audience: both, allowsHosted: false },
  ],
  ['a first audience', {}, {}, { audience: finance }, { audience: finance, admitsTeam: true }],
])('a restart with %s gives nobody else access', (_, first, changed, options, expected) => {
  const folder = mkdtempSync(join(tmpdir(), 'ampmesh-audience-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  writeAudienceFile(folder, first, changed);
  for (let start = 0; start < 2; start++) {
    expect(openAudienceFile(folder, options, () => undefined)()).toEqual(expected);
  }
});
