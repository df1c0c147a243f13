/** Chooses the lines that `ampmesh logs` shows by default, so that a busy node's routine does not hide its faults. */

/** The events that a node logs for each coalition, vote or short-lived agent. */
const routineKinds = ['play', 'decision-opened', 'ballot-cast', 'decided', 'agent-joined', 'agent-left'];
const routinePattern = new RegExp(
  `^[^\\t]*\\tnode\\t(more of the same kind=")?(${routineKinds.join('|')})[ "]`,
);
/** So many of the newest lines are always shown. */
const newestShare = 0.2;

/** Returns `count` lines in their order, and the number of routine lines that were left out between them. */
export function chooseLines(lines: readonly string[], count: number) {
  const newestFirst = [...lines.keys()].reverse();
  const isWanted = (at: number) =>
    at >= lines.length - count * newestShare || !routinePattern.test(lines[at]!);
  const ranked = [...newestFirst.filter(isWanted), ...newestFirst.filter((at) => !isWanted(at))];
  const chosen = ranked.slice(0, count).sort((a, b) => a - b);
  return {
    lines: chosen.map((at) => lines[at]!),
    skippedCount: lines.length - (chosen[0] ?? lines.length) - chosen.length,
  };
}
