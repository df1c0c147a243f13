/** "Did you mean": the nearest of the known names. */
import { distance } from 'fastest-levenshtein';

/** Returns " Did you mean …?" with the closest known name, or an empty string if none is close. */
export function suggest(given: string, known: readonly string[]): string {
  const nearest = known
    .map((name) => ({ name, distance: distance(given.toLowerCase(), name.toLowerCase()) }))
    .sort((a, b) => a.distance - b.distance)[0];
  return nearest !== undefined && nearest.distance <= Math.max(2, Math.floor(given.length / 3))
    ? ` Did you mean "${nearest.name}"?`
    : '';
}
