/** Formats numbers and times for display. */
import type { Spent } from '../../../node/observability/job-record.ts';

export const shortly = (text: string, max: number) =>
  text.length > max ? `${text.slice(0, max - 1).toWellFormed()}…` : text;
export const inPercent = (share: number) => `${Math.round(share * 100)}\u00a0%`;
export const numberText = (count: number) => count.toLocaleString('en');
export const counted = (count: number, noun: string) =>
  `${numberText(count)}\u00a0${noun}${count === 1 ? '' : 's'}`;
/** A mean or a rate, with three digits that count. */
export const roughText = (value: number) =>
  value.toLocaleString(
    'en',
    value < 100 ? { maximumSignificantDigits: value < 1 ? 2 : 3 } : { maximumFractionDigits: 0 },
  );

export const costText = (cost: number) => (cost >= 1 ? cost.toFixed(2) : String(Number(cost.toPrecision(3))));
/** Prices are in US dollars. A small amount has three digits that count. */
export const moneyText = (cost: number) =>
  cost.toLocaleString('en', {
    style: 'currency',
    currency: 'USD',
    ...(cost > 0 && cost < 0.1 && { maximumSignificantDigits: 3 }),
  });
export const usageText = ({ tokens, calls }: Spent) =>
  `${counted(tokens, 'token')}, ${counted(calls, 'call')}`;
export const spentText = (spent: Spent) =>
  spent.cost > 0 ? `${moneyText(spent.cost)}, ${usageText(spent)}` : usageText(spent);
export const hasSpent = (spent: Spent | undefined): spent is Spent =>
  spent !== undefined && spent.calls + spent.tokens + spent.cost > 0;

export function durationText(ms: number): string {
  if (ms < 100) return `${Math.max(0, Math.round(ms))} ms`;
  const seconds = ms / 1_000;
  if (seconds < 90) return `${seconds.toFixed(seconds < 10 ? 1 : 0)} s`;
  return seconds < 5_400 ? `${Math.round(seconds / 60)} min` : `${(seconds / 3_600).toFixed(1)} h`;
}

/** Formats a time, with its date unless that is today. */
export function momentText(atMs: number): string {
  const date = new Date(atMs);
  const time = [date.getHours(), date.getMinutes(), date.getSeconds()]
    .map((part) => String(part).padStart(2, '0'))
    .join(':');
  return date.toDateString() === new Date().toDateString()
    ? time
    : `${date.toDateString().slice(4)}, ${time}`;
}
