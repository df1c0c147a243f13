/** The skills that a Slurm job will have. With them, a batch can be checked and stored before any agent runs. */
import { setTimeout as sleep } from 'node:timers/promises';
import { nameSkillAfter, type SkillContract } from '../../client/internal.ts';
import { listNames } from '../deploy/host/check-guards.ts';
import { readScalingFile } from '../launch/autoscaler/scaling-file.ts';
import { startHost } from '../launch/host/host-process.ts';
import { type Language, languageOf } from '../launch/host/host-protocol.ts';
import { readSaved } from '../llm/agent-file/read-agent-file.ts';
import { listPlans, type PlannedSkill, quoteCommand } from './cluster-plan.ts';
import { expectsJob } from './slurm/cluster-job.ts';

export interface LoadedSkills {
  readonly skills: readonly PlannedSkill[];
  /** Such as `agent host` and `skill discuss`. */
  readonly names: readonly string[];
  /** Why some files did not load here. They may still load on a host, which installs their dependencies. */
  readonly problem?: string | undefined;
}

/** Enough to import a large library from a network file system. */
const loadMs = 120_000;

/** Loads agent files, and starts no agent. */
export async function loadSkills(files: readonly string[], cwd: string): Promise<LoadedSkills> {
  const loading = [...Map.groupBy(files, languageOf)].map(
    ([language, own]): LoadedSkills | Promise<LoadedSkills> =>
      language === undefined ? loadYaml(own) : loadCode(language, own, cwd),
  );
  const all = await Promise.all(loading);
  return {
    skills: all.flatMap(({ skills }) => skills),
    names: all.flatMap(({ names }) => names),
    problem: all.find(({ problem }) => problem)?.problem,
  };
}

/** Finds a skill of a job that this machine has submitted, or will submit for a batch. */
export function findPlannedSkill(name: string): SkillContract | undefined {
  const skill = listPlans()
    .filter(expectsJob)
    .flatMap(({ skills = [] }) => skills)
    .find((planned) => planned.name === name);
  if (skill === undefined) return undefined;

  const { input, state } = skill;
  return { name, description: '', agent: '', schemas: { input }, ...(state && { state }) };
}

/** Says where to look when no agent has a skill that a cluster of this machine provides. */
export function adviseOnPlannedSkill(skill: string): string[] {
  const providers = listPlans().filter(({ skills = [] }) => skills.some(({ name }) => name === skill));
  const active = providers.filter(expectsJob);
  return (active.length > 0 ? active : providers).map(
    ({ name }) =>
      `The cluster "${name}" provides the skill ${skill}. ${quoteCommand('status', name)} shows why its agents do not run.`,
  );
}

function loadYaml(files: readonly string[]): LoadedSkills {
  const skills = files.map(readYamlSkill);
  return { skills, names: skills.map(({ name }) => `skill ${name}`) };
}

function readYamlSkill(path: string): PlannedSkill {
  const { name } = readScalingFile(path, readSaved(path, 'The agent’s file'));
  return { name: nameSkillAfter(`${name}-0`) };
}

async function loadCode(language: Language, files: readonly string[], cwd: string): Promise<LoadedSkills> {
  const host = startHost(language, { onEvent: () => undefined, onText: () => undefined }, {}, cwd);
  const late = { names: [], skills: [], problem: `They did not load within ${loadMs / 1_000} s.` };

  const {
    names,
    skills = [],
    problem,
  } = await Promise.race([host.load(files), sleep(loadMs, late, { ref: false })]);
  host.kill();
  return { skills, names: listNames({ names, skills }, ''), problem };
}
