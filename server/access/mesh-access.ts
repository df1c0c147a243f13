/**
 * The report of its parts and expectations that a machine sends to trusted machines, and how they read it. The
 * report names no path.
 */
import * as z from 'zod';
import type { AccessFacts, MachineReport } from '../../node/access/index.ts';
import { oneLine } from '../../protocol/models/fence.ts';
import { sourceRuleSchema } from '../../protocol/privacy/index.ts';
import { type Expectation, findNamed, findShares, readExpectations } from './expectations.ts';
import { type ListedResource, listResources } from './list-resources.ts';

const name = z.string().max(500);
const resourceSchema = sourceRuleSchema.partial().extend({
  kind: z.enum(['folder', 'agent', 'skill', 'tools', 'model']),
  name,
  did: name.optional(),
  daily: z.number().optional(),
  isRuleUnknown: z.boolean().exactOptional(),
});
const reportSchema = z.object({
  resources: z.array(resourceSchema.extend({ parent: resourceSchema.optional() })).default([]),
  expectations: z
    .array(
      z.object({
        expects: z.enum(['never', 'may']),
        who: name,
        target: name,
        shares: z.array(name).optional(),
      }),
    )
    .default([]),
  problem: z.string().optional(),
});

export async function describeAccess(facts: AccessFacts): Promise<object> {
  const resources = await listResources(facts, []);
  const expectations = readExpectations().map((expectation) => {
    if (!/[/\\]/.test(expectation.target) || findNamed(expectation.target, resources).length > 0) {
      return expectation;
    }
    return {
      ...expectation,
      target: 'a path',
      shares: findShares(expectation.target, resources)?.map((share) => share.name),
    };
  });
  return reportSchema.parse({ resources, expectations });
}

/** `gaps` has one sentence for each reason why machines are not covered. */
export function readReports(reports: readonly MachineReport[]) {
  const resources: ListedResource[] = [];
  const expectations: Expectation[] = [];
  const missing: { machine: string; problem: string }[] = [];

  for (const { machine, report, problem: failure } of reports) {
    const { data } = reportSchema.safeParse(report);
    const problem = failure ?? (data === undefined ? 'its reply is invalid' : data.problem);
    if (problem !== undefined) missing.push({ machine, problem });
    for (const resource of data?.resources ?? []) resources.push({ ...resource, machine });
    for (const expectation of data?.expectations ?? []) expectations.push({ ...expectation, machine });
  }

  const gaps = [...Map.groupBy(missing, ({ problem }) => problem)].map(
    ([problem, own]) =>
      `Not covered: ${oneLine(own.map(({ machine }) => machine).join(', '), 500)} (${oneLine(problem, 300)}).`,
  );
  return { resources, expectations, gaps };
}
