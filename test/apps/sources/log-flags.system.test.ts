/** The two remedies that a gap of `requests` names, through the command and a real service. */
import { expect, onTestFinished, test } from 'vitest';
import { ownPortFlags, ServiceMachine } from '../../harness/service-machine.ts';
import { makeFolder } from './local-share.ts';

test('--accept tolerates an unknown format, --log-format reads it, and none undoes both', async () => {
  const machine = new ServiceMachine(
    makeFolder({
      'logs/web.log': '192.0.2.1 - - [09/Mar/2026:08:00:00 +0000] "GET / HTTP/1.1" 200 1000\n',
      'logs/shop.log': '2026-03-09T08:00:00+00:00|234|503|GET /cart HTTP/1.1\n',
    }),
  );
  onTestFinished(async () => void (await machine.try('down')));
  await machine.run('up', ...(await ownPortFlags()));

  async function query() {
    const { code, out } = await machine.try(
      'query',
      '--whole',
      '--json',
      'SELECT sum(bytes)::INT FROM requests',
    );
    const { rows, coverage } = JSON.parse(out);
    return { code, rows, gaps: coverage.gaps };
  }

  async function expectAfter(flags: readonly string[], expected: object): Promise<void> {
    await machine.run('add', 'logs', ...flags);
    // The source restarts with its new settings.
    await expect.poll(query, { timeout: 90_000 }).toMatchObject(expected);
  }

  const text = expect.stringMatching(/shop\.log.*--log-format.*--accept/);
  const incomplete = { code: 1, rows: [[1_000]], gaps: [{ severity: 'unread', text }] };
  await expectAfter([], incomplete);
  await expectAfter(['--accept', 'shop.log'], { code: 0, rows: [[1_000]], gaps: [{ severity: 'assumed' }] });
  await expectAfter(['--log-format', '$time_iso8601|$body_bytes_sent|$status|$request'], {
    code: 0,
    rows: [[1_234]],
    gaps: [],
  });
  await expectAfter(['--log-format', 'none', '--accept', 'none'], incomplete);
  await expect(machine.run('add', 'logs', '--log-format', 'combined')).rejects.toThrow('$status');
}, 600_000);
