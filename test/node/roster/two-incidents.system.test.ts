/** What a question with a window shows first, on hosts whose logs share customers and requests. */
import { expect, test } from 'vitest';
import { RandomStream } from '../../../sim/clock/random.ts';
import { pass, runFleet } from './simulated-fleet.ts';

const hostCount = 6;
const changedHosts = [1, 3, 4];
const fullHost = 5;
const seconds = { window: 1_500, change: 1_800, end: 2_100 };

const timeOf = (second: number) => new Date(Date.UTC(2026, 2, 11, 9, 0, second)).toISOString();
const window = { since: timeOf(seconds.window), until: timeOf(seconds.end) };

function writeLogs(host: number): Record<string, string> {
  const random = RandomStream.fromSeed(host);
  const below = (limit: number) => Math.floor(random.unit() * limit);
  const logs = { 'app.log': '', 'proxy.log': '', 'worker.log': '', syslog: '' };
  const isChanged = changedHosts.includes(host);

  for (let second = 0; second < seconds.end; second += 5) {
    const time = timeOf(second);
    const parcel = `PX${100_000_000 + below(899_999_999)}`;
    const merchant = `m-${100 + below(120)}`;
    const hasFailed = isChanged && second > seconds.change && below(3) === 0;
    const isFull = host === fullHost && second > seconds.change;

    const outcome = hasFailed ? 'ERROR CarrierException: handshake refused' : 'INFO label created';
    const stored = isFull ? { level: 50, msg: 'no space left' } : { level: 30, msg: 'pdf stored' };
    logs['app.log'] += `${time} ${outcome} parcel=${parcel} merchant=${merchant}\n`;
    logs['proxy.log'] += `${time} ${merchant} "POST /labels HTTP/1.1" ${hasFailed ? 502 : 200}\n`;
    if (!hasFailed) logs['worker.log'] += `${JSON.stringify({ time, ...stored, parcel })}\n`;
    if (second % 60 === 0) logs.syslog += `${time} cron collected statistics\n`;
    if (isChanged && second === seconds.change) logs.syslog += `${time} puppet replaced the truststore\n`;
  }
  return logs;
}

test('all new errors and the change before them are shown, and not the other requests of a customer', () =>
  runFleet({ hostCount, lateCount: hostCount }, async (fleet) => {
    for (let host = 0; host < hostCount; host++) {
      fleet.world.boot(host);
      await fleet.share(host, 'ops/logs', writeLogs(host));
    }
    await pass(30_000);

    const overview = await fleet.ask('What is wrong?', window);
    expect(overview).toMatch(/handshake refused.*truststore/s);
    expect(overview).toMatch(/no space left.*truststore/s);
    expect(overview).not.toMatch(/Found through m-/);

    for (const question of ['Why was the handshake refused?', 'What causes the CarrierException?']) {
      expect(await fleet.ask(question, window)).toMatch(/handshake refused.*truststore/s);
    }
  }));
