/** The duration syntax of flags, settings, agent files and workflows. */

export const durationUnitsMs = { d: 86_400_000, h: 3_600_000, m: 60_000, s: 1_000, ms: 1 } as const;
const unitsMs: Readonly<Record<string, number>> = { ...durationUnitsMs, w: 7 * durationUnitsMs.d };
const part = /(\d+(?:\.\d+)?)\s?(ms|[smhdw])\s?/gy;

/**
 * Parses `500ms`, `30s`, `1.5h`, `1h30m`, `7d` or `2w` into milliseconds. Returns `undefined` for any other text.
 * @param bareUnit The unit of a plain number. Without it, a plain number is invalid.
 */
export function parseDurationMs(text: string, bareUnit?: keyof typeof durationUnitsMs): number | undefined {
  const written = text.trim().replace(/^\d*\.?\d+$/, (number) => `${Number(number)}${bareUnit ?? ''}`);
  const parts = [...written.matchAll(part)];
  if (parts.length === 0 || parts.map(([whole]) => whole).join('') !== written) return undefined;
  return Math.round(parts.reduce((sum, [, amount, unit]) => sum + Number(amount) * unitsMs[unit!]!, 0));
}
