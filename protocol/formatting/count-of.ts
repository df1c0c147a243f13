/** Formats a count with its noun: "1 row", "2 rows". Pass `plural` if adding an "s" does not form it. */
export function countOf(count: number, noun: string, plural = `${noun}s`): string {
  return `${count} ${count === 1 ? noun : plural}`;
}
