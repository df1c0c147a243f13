/** The work of agents on all machines, as far as the viewer may see it: the failing skills, and one agent's history. */
import * as z from 'zod';
import type { IntegrationHost } from '../../node/http/integrations.ts';
import { hasRight } from '../../node/permissions/index.ts';
import { findFailingOutcomes, isFailed, skillHistorySchema } from '../../protocol/work/work-history.ts';
import { listAgents } from './agents.ts';
import type { AgentWork, FailingSkill, MeshHealth } from './browser/api-types.ts';
import { listNodes, nameOfNode } from './nodes.ts';
import type { PageViewer } from './person.ts';

const reportSchema = z.object({
  skills: z.array(skillHistorySchema),
  problems: z.array(
    z.object({ level: z.string(), what: z.string(), todo: z.string(), peer: z.unknown().optional() }),
  ),
});

/** All viewers share the other machines' reports for this long, so a larger mesh is asked less often. */
const freshMs = { min: 1_000, perMachine: 100 } as const;
/** A machine that has just died must not hold up the page until its stream times out. */
const patienceMs = 2_500;

export function openMeshWork({ observability, accessControl }: IntegrationHost) {
  const { peer, work } = observability;
  /** By machine and request. */
  const asked = new Map<string, Promise<z.infer<typeof reportSchema> | string>>();

  /** Resolves with the report, or with the reason why there is none. */
  function ask(node: string, names: string[] | undefined, keptMs: number) {
    const key = JSON.stringify([node, names]);
    if (!asked.has(key)) {
      const reply = accessControl.readReports({ work: names ? { names } : {} }, [node]).then(([reported]) => {
        setTimeout(() => asked.delete(key), keptMs).unref();
        return reported!.problem ?? reportSchema.safeParse(reported!.report).data ?? 'its report is invalid';
      });
      asked.set(key, reply);
    }

    const late = new Promise<string>((resolve) => setTimeout(resolve, patienceMs, 'it is slow').unref());
    return Promise.race([asked.get(key)!, late]);
  }

  /** Asks the machines of `agents`, and this node's neighbours, among which the keepers have the durable calls. */
  async function gather(viewer: PageViewer, agents: readonly { node: string }[], names?: string[]) {
    const wanted = new Set<string>([...agents.map(({ node }) => node), ...peer.peers()]);
    const others = listNodes(observability, viewer).filter(({ did, isHere }) => !isHere && wanted.has(did));
    const keptMs = Math.max(freshMs.min, freshMs.perMachine * others.length);
    const replies = await Promise.all(
      others.map(async ({ did, name, isUp }) => ({
        node: did,
        machine: name,
        report: isUp ? await ask(did, names, keptMs) : 'it is offline',
      })),
    );

    const own = { skills: work.report(names, false), problems: [] };
    const reports = [
      { node: peer.self, machine: nameOfNode(observability, viewer, peer.self), ...own },
      ...replies.flatMap(({ report, ...place }) =>
        typeof report === 'string' ? [] : { ...place, ...report },
      ),
    ];
    const silent = replies.filter(
      ({ node, report }) => typeof report === 'string' && agents.some((agent) => agent.node === node),
    );
    const gaps = [...Map.groupBy(silent, ({ report }) => report)].map(
      ([reason, all]) =>
        `The work on ${all.map(({ machine }) => machine).join(', ')} is not shown: ${reason}.`,
    );
    const skills = reports.flatMap(({ machine, skills: all }) => all.map((skill) => ({ ...skill, machine })));
    return { reports, skills, gaps };
  }

  return {
    /** With `watch` the result names the failing skills, and with `operate` also their errors. */
    async showHealth(viewer: PageViewer): Promise<MeshHealth> {
      const agents = listAgents(observability, viewer).filter(({ isClient }) => !isClient);
      const { reports, skills, gaps } = await gather(viewer, agents);
      const groups = new Map(agents.map(({ name, group }) => [name, group]));
      const groupOf = ({ agent }: { agent: string }) => groups.get(agent) ?? agent;

      const bySkill = Map.groupBy(skills, (skill) => `${groupOf(skill)}\n${skill.skill}`);
      const failing = [...bySkill.values()].flatMap((replicas): FailingSkill | [] => {
        const entries = replicas
          .flatMap(({ machine, entries: own }) => own.map((entry) => ({ ...entry, machine })))
          .sort((a, b) => a.atMs - b.atMs);
        const latest = findFailingOutcomes(entries, peer.nowMs());
        if (latest === undefined) return [];

        const { atMs, machine, errorName, error } = latest.findLast(isFailed)!;
        return {
          agent: groupOf(replicas[0]!),
          skill: replicas[0]!.skill,
          failedCount: latest.filter(isFailed).length,
          count: latest.length,
          hasRecovered: !isFailed(latest.at(-1)!),
          atMs,
          machine,
          ...(hasRight(viewer.access, 'operate') && { error: error ?? errorName }),
        };
      });

      // Every machine reports a lost neighbour, and this node has its own notice of that.
      const faults = reports.flatMap(({ node, machine, problems }) =>
        problems.flatMap(({ level, what, todo, peer: other }) =>
          level === 'fault' && other === undefined ? { node, machine, what, todo } : [],
        ),
      );
      return { failing: failing.sort((a, b) => b.atMs - a.atMs), faults, gaps };
    },

    /** Without `operate`, the result has only the viewer's own calls. */
    async showWork(viewer: PageViewer, group: string): Promise<AgentWork> {
      const replicas = listAgents(observability, viewer).filter((agent) => agent.group === group);
      const names = [...new Set([group, ...replicas.map(({ name }) => name)])].sort();
      const { skills, gaps } = await gather(viewer, replicas, names);

      const seesAll = hasRight(viewer.access, 'operate');
      const entries = skills
        .flatMap(({ agent, skill, machine, entries: own }) =>
          own.map((entry) => ({ ...entry, agent, skill, machine })),
        )
        .filter(({ caller }) => seesAll || (caller !== undefined && caller === viewer.agent))
        .sort((a, b) => b.atMs - a.atMs);
      const counts = hasRight(viewer.access, 'watch')
        ? skills.map(({ skill, done, failed }) => ({ skill, done, failed }))
        : undefined;
      return { entries, counts, gaps };
    },
  };
}
