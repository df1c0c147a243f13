/** Reads how many tests ran from a test runner's summary, because its exit code hides skipped tests. */
import { stripVTControlCharacters } from 'node:util';
import * as z from 'zod';

export const testCountsSchema = z.object({ ran: z.int(), skipped: z.int() });
export type TestCounts = z.infer<typeof testCountsSchema>;

/** unittest and node:test state a total, which includes the skipped tests. */
const total = /^(?:Ran|[ℹ#] tests) (\d+)/gm;
/** node:test counts a file in which no test ran as one test. */
const wholeFile = /^(?:[✔✖]|(?:not )?ok \d+ -) (\S+\.[cm]?[jt]s)(?: \(|$)/gm;
/** pytest, Jest, Vitest, Mocha, AVA and Cargo. */
const ended = /\b(\d+) (?:tests? )?(?:passed|failed|passing|failing)\b/g;
/** The count of skipped tests in a runner's summary: `skipped=2`, `# todo 2` or `2 tests pending`. */
const skipped =
  /\b(?:skipped|expected failures)=(\d+)|^[ℹ#] (?:skipped|todo) (\d+)|\b(\d+) (?:tests? )?(?:skipped|pending|ignored|todo|xfailed|deselected)\b/gm;

export function readTestCounts(printed: string): TestCounts {
  const output = stripVTControlCharacters(printed);
  const sum = (pattern: RegExp) =>
    output.matchAll(pattern).reduce((all, [, ...groups]) => all + Number(groups.find(Boolean)), 0);
  const skippedCount = sum(skipped);
  const fileCount = new Set(output.matchAll(wholeFile).map(([, path]) => path)).size;
  return { ran: sum(total) > 0 ? sum(total) - skippedCount - fileCount : sum(ended), skipped: skippedCount };
}

/** Says how a passing run falls short of an earlier one. A run in which no test was counted is no measure. */
export function findShortfall(before: TestCounts | undefined, after: TestCounts): string | undefined {
  if (before === undefined || before.ran <= 0) return undefined;
  if (after.skipped > before.skipped) {
    return `skips ${after.skipped} of its tests (before the build: ${before.skipped})`;
  }
  return after.ran < before.ran ? `runs ${after.ran} tests (before the build: ${before.ran})` : undefined;
}

/** The commands for which {@link findShortfall} has no measure. */
export function listUnguarded(
  tests: readonly { readonly command: string; readonly counts?: TestCounts | undefined }[],
): string[] {
  return tests.filter(({ counts }) => (counts?.ran ?? 0) <= 0).map(({ command }) => command);
}
