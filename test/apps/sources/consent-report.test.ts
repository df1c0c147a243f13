/** What an owner is told about the things that wait. All data is invented. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { adviseOnWaiting } from '../../../apps/sources/consent/describe-waiting.ts';
import { describePending } from '../../../cli/access/describe-pending.ts';
import { prepareConsent, previewAdded, recordAdded } from '../../../server/service/record-consent.ts';
import { writeFiles } from '../documents/owners.ts';
import { makeFolder } from './local-share.ts';

test('a preview and a consent name all that waits, what no mask covers, and a lost mask', async () => {
  vi.stubEnv('AMPMESH_HOME', makeFolder());
  onTestFinished(() => void vi.unstubAllEnvs());
  const csv = 'id,iban\n1,XX01\n2,XX02\n';
  const entry = { folder: makeFolder({ 'staff.csv': csv }), mask: ['staff.iban'] };
  await recordAdded('crm', entry, { isNew: true });
  writeFiles(entry.folder, {
    'staff.csv': csv.replace('iban', 'account'),
    'old/staff.csv': csv.replace('id', 'number'),
    'copy.csv': csv,
    'dump.sql': "INSERT INTO staff VALUES(1,'XX01');\n",
    'staff.md': '1|XX01\n',
  });

  const { pending, record } = await prepareConsent('crm-0', entry);
  expect(await previewAdded('crm', entry, false)).toEqual(pending);
  expect(describePending('Shared:', pending).sort()).toEqual([
    '  copy.csv: no mask covers copy.id, copy.iban',
    '  dump.sql: no mask covers it, so readers get all its text',
    '  old/staff.csv: no mask covers staff.number; masked: staff.iban',
    '  staff.csv: no mask covers staff.id, staff.account',
    '  staff.md: no mask covers it, so readers get all its text',
    'Shared:',
    expect.stringContaining('mask staff.iban is missing'),
  ]);
  expect(
    adviseOnWaiting(
      pending.waiting.map(({ name }) => name),
      'consent',
    ),
  ).toContain('consent --dry-run');

  record();
  expect((await previewAdded('crm', entry, false)).waiting).toEqual([]);
});
