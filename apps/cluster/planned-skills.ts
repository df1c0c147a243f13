/** The skills that a Slurm job will have. With them, a batch can be checked and stored before any agent runs. */
import { setTimeout as sleep } from 'node:timers/promises';
import { nameSkillAfter, type SkillContract } from '../../client/internal.ts';
import { readScalingFile } from '../launch/autoscaler/scaling-file.ts';
import { startHost } from '../launch/host/host-process.ts';
import { type Language, languageOf } from '../launch/host/host-protocol.ts';
import { readSaved } from '../llm/agent-file/read-agent-file.ts';
import { listPlans, type PlannedSkill } from './cluster-plan.ts';
import { countResubmissions } from './slurm/cluster-job.ts';

interface LoadedSkills {
  readonly skills: readonly PlannedSkill[];
  /** Why some files did not load here. They may still load on a host, which installs their dependencies. */
  readonly problem?: string | undefined;
}

/** Enough to import a large library from a network file system. */
const loadMs = 120_000;

/** Loads agent files, and starts no agent. */
export async function loadSkills(files: readonly string[], cwd: string): Promise<LoadedSkills> {
  const loading = [...Map.groupBy(files, languageOf)].map(
    ([language, own]): LoadedSkills | Promise<LoadedSkills> =>
      language === undefined ? { skills: own.map(readYamlSkill) } : loadCode(language, own, cwd),
  );
  const all = await Promise.all(loading);
  return {
    skills: all.flatMap(({ skills }) => skills),
    problem: all.find(({ problem }) => problem)?.problem,
  };
}

/** Finds a skill of a job that this machine has submitted, or will submit for a batch. */
export function findPlannedSkill(name: string): SkillContract | undefined {
  const skill = listPlans()
    .filter((plan) => plan.job !== undefined || countResubmissions(plan) > 0)
    .flatMap(({ skills = [] }) => skills)
    .find((planned) => planned.name === name);
  if (skill === undefined) return undefined;

  const { input, state } = skill;
  return { name, description: '', agent: '', schemas: { input }, ...(state && { state }) };
}

function readYamlSkill(path: string): PlannedSkill {
  const { name } = readScalingFile(path, readSaved(path, 'The agent’s file'));
  return { name: nameSkillAfter(`${name}-0`) };
}

async function loadCode(language: Language, files: readonly string[], cwd: string): Promise<LoadedSkills> {
  const host = startHost(language, { onEvent: () => undefined, onText: () => undefined }, {}, cwd);
  const late = { skills: [], problem: `They did not load within ${loadMs / 1_000} s.` };

  const { skills = [], problem } = await Promise.race([
    host.load(files),
    sleep(loadMs, late, { ref: false }),
  ]);
  host.kill();
  return { skills, problem };
}
