/** Which sources and machines have answered a job, and what they did not read. Equal sources share their lines. */

import type { Checked } from '../../../protocol/job/brief.ts';
import { foldSources, type NamedSource } from '../../../protocol/machines/index.ts';
import { oneLine } from '../../../protocol/models/fence.ts';
import { lacksData, type Severity } from '../../../protocol/sources/index.ts';
import { describeListGap, describeUnanswered } from '../../documents/client/index.ts';
import { listNames } from '../client/describe-coverage.ts';
import type { SourceAnswer, Unanswered } from '../client/index.ts';

type Origin = Pick<SourceAnswer, 'name' | 'owner' | 'placement'>;

interface Answered extends Origin {
  readonly notices: Map<string, Severity>;
  /** Set if findings of its peers were left out. */
  omission?: string | undefined;
}

const listedMax = 32;

export class JobCoverage {
  readonly #answered = new Map<string, Answered>();
  readonly #unanswered = new Map<string, Unanswered>();
  readonly #listGap: string | undefined;
  readonly #copyCount: number;

  constructor(missing: readonly Unanswered[], listGap: string | undefined, copyCount = 0) {
    for (const source of missing) this.noteFailure(source);
    this.#listGap = listGap;
    this.#copyCount = copyCount;
  }

  noteFailure(failure: Unanswered): void {
    this.#unanswered.set(failure.name, failure);
  }

  noteAnswer({ name, owner, placement, notices, coverage, omission }: SourceAnswer): void {
    const key = `${owner} ${name}`;
    const known: Answered = this.#answered.get(key) ?? { name, owner, placement, notices: new Map() };
    // A source in code does not say how grave a notice is.
    const gaps = coverage?.gaps ?? notices.map((text) => ({ text, severity: 'cut' }) as const);
    for (const text of notices) {
      known.notices.set(text, gaps.find((gap) => gap.text === text)?.severity ?? 'assumed');
    }
    known.omission ??= omission;
    this.#answered.set(key, known);
  }

  /** `mayQuote` decides whose notices are shown. */
  describe(mayQuote: (source: Origin) => boolean): Omit<Checked, 'dropped'> {
    const answered = [...this.#answered.values()];
    const unanswered = [...this.#unanswered.values()];
    const nameAll = (sources: readonly Origin[]) =>
      foldSources(sources.map((source) => (source.placement?.peer ? source.placement : source)));

    const quoted = answered.filter(mayQuote);
    const reported = quoted.flatMap((source) =>
      [...source.notices].map(([text, severity]) => ({ source, text, severity })),
    );
    const toLines = (all: typeof reported) =>
      [...Map.groupBy(all, ({ text }) => text)].flatMap(([text, own]) =>
        nameAll(own.map(({ source }) => source)).map((name) => `${name}: ${text}`),
      );
    const omissions = quoted.flatMap(({ omission }) => omission ?? []);

    // A folder such as /var/log has many unreadable files, and other ones on each host.
    const { unread = [], other = [] } = Object.groupBy(reported.filter(lacksData), ({ severity }) =>
      severity === 'unread' ? 'unread' : 'other',
    );
    const partlyRead = nameAll([...new Set(unread.map(({ source }) => source))]);
    const unreadLines =
      toLines(unread).length > 1 ? [`Some data of ${listNames(partlyRead)} was not read.`] : toLines(unread);

    const countMachines = (sources: readonly Origin[]) =>
      new Set(sources.flatMap(({ placement }) => placement?.machine.node ?? [])).size;
    const total = countMachines([...answered, ...unanswered]);
    return {
      answered: limitLines(nameAll(answered).sort()),
      unanswered: limitLines([
        ...(this.#listGap === undefined ? [] : [describeListGap(this.#listGap)]),
        ...describeUnanswered(unanswered.map((source) => ({ ...source, peer: locate(source) }))),
      ]),
      notices: limitLines([...toLines(reported), ...omissions]),
      gaps: limitLines([...unreadLines, ...toLines(other), ...omissions]),
      hasUnread: reported.some(lacksData),
      ...(total > 0 && {
        machines: { answered: total - countMachines(unanswered), total: total + this.#copyCount },
      }),
    };
  }
}

/** A source of a fleet is named after its cluster, so even the only one of its name needs its machine. */
function locate({ placement }: Origin): NamedSource['peer'] {
  if (placement === undefined) return undefined;
  const { peer, source, machine } = placement;
  return peer ?? (machine.labels.length > 0 ? { source, machine: machine.name } : undefined);
}

/** Returns the first lines, and a last line that counts the rest. */
export function limitLines(lines: readonly string[], countMax = listedMax): string[] {
  const shown = lines.slice(0, countMax).map((line) => oneLine(line, 500));
  return lines.length > countMax ? [...shown, `and ${lines.length - countMax} more`] : shown;
}
