/** Converts the times of a named zone. */
import { zoneHours } from './time-formats.ts';

/** Zones change their offsets only at multiples of this. */
const stepMs = 900_000;
const zones = new Map<string, { format: Intl.DateTimeFormat; step?: number; offsetMs?: number }>();

/** For `Z`, `+02:00`, `GMT+8` and `CEST`. */
export function readOffsetMs(name: string): number {
  if (name in zoneHours) return zoneHours[name]! * 3_600_000;
  const [, sign, hours = 0, minutes = 0] = /([+-])(\d\d?):?(\d\d)?$/.exec(name) ?? [];
  const msPerMinute = sign === '-' ? -60_000 : 60_000;
  const offsetMinutes = Number(hours) * 60 + Number(minutes);
  return msPerMinute * offsetMinutes;
}

/** `wallMs` is a clock's reading in `timeZone`, taken as UTC. @throws RangeError for an unknown zone */
export function fromWallTime(wallMs: number, timeZone: string): number {
  if (!zones.has(timeZone)) {
    zones.set(timeZone, { format: new Intl.DateTimeFormat('en', { timeZone, timeZoneName: 'longOffset' }) });
  }
  const zone = zones.get(timeZone)!;
  const step = Math.floor(wallMs / stepMs);
  if (zone.step !== step) {
    const offsetAt = (ms: number) => readOffsetMs(zone.format.format(ms));
    zone.step = step;
    zone.offsetMs = offsetAt(wallMs - offsetAt(wallMs));
  }
  return wallMs - zone.offsetMs!;
}

export function isTimeZone(name: string): boolean {
  try {
    return Number.isFinite(fromWallTime(0, name));
  } catch {
    return false;
  }
}
