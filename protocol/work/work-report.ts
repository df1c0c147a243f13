/** What an agent reports about its work, and when that counts as unhealthy. A report has error codes, but no error text. */
import * as z from 'zod';

const count = z.int().min(0);
const label = z.string().max(80);

/** Health is judged by a skill's latest outcomes, so that earlier successes do not hide an outage. */
export const healthWindow = { outcomesMax: 10, ms: 600_000 } as const;
/** Fewer failures without a success may be the fault of one caller. */
export const brokenFailuresMin = 3;

export const skillReportSchema = z.object({
  agent: label,
  /** A skill, `queue NAME`, or `tasks` or `jobs` for work that names no skill. */
  name: label,
  open: count,
  done: count,
  failed: count,
  /** The age of the oldest open work. */
  oldestMs: count,
  /** The outcomes in the health window. */
  recent: z.object({ done: count, failed: count }),
  /** The code or class of the latest error. */
  code: label.optional(),
});

/** The LLM calls of one agent. `cost` counts only models with a price. */
export const llmUsageSchema = z.object({ agent: label, calls: count, tokens: z.number(), cost: z.number() });

export type SkillReport = z.infer<typeof skillReportSchema>;
export type LlmUsage = z.infer<typeof llmUsageSchema>;

/** A declared error counts as done, and refused or cancelled work not at all. */
export interface WorkCounts {
  readonly open: number;
  readonly done: number;
  readonly failed: number;
}

export function sumWork(all: readonly WorkCounts[]): WorkCounts {
  const sum = (what: keyof WorkCounts) => all.reduce((total, one) => total + one[what], 0);
  return { open: sum('open'), done: sum('done'), failed: sum('failed') };
}

export const nameSkill = ({ agent, name }: SkillReport) => `${agent}/${name}`;

/** Names the skills whose recent work has all failed. The reports of one skill's replicas count together. */
export function describeFailingSkills(skills: readonly SkillReport[]): string | undefined {
  const sentences = [...Map.groupBy(skills, nameSkill)].flatMap(([name, reports]) => {
    const { done, failed } = sumWork(reports.map(({ recent }) => ({ open: 0, ...recent })));
    if (done > 0 || failed < brokenFailuresMin) return [];

    return `${name} has failed its last ${failed} calls (${reports.find(({ code }) => code)?.code}).`;
  });
  return sentences.join(' ') || undefined;
}
