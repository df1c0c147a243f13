/** Runs a life cycle `count` times, and counts its outcomes: `ok`, the text that it returns, or its error's code. */
export async function repeat(
  count: number,
  atOnce: number,
  cycle: () => Promise<unknown>,
): Promise<Record<string, number>> {
  const outcomes: Record<string, number> = {};
  let begunCount = 0;

  async function runInTurn(): Promise<void> {
    while (begunCount++ < count) {
      const outcome = await cycle().then(
        (result) => (typeof result === 'string' ? result : 'ok'),
        (error: Error & { code?: unknown }) =>
          typeof error.code === 'string' ? error.code : `${error.name}: ${error.message}`,
      );
      outcomes[outcome] = (outcomes[outcome] ?? 0) + 1;
    }
  }

  await Promise.all(Array.from({ length: atOnce }, runInTurn));
  return outcomes;
}
