/** Which name an assistant has, and with it which key and inbox. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { basename, join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import {
  type AgentHome,
  folderOfAgents,
  isRunningElsewhere,
  openAgentHome,
} from '../../apps/host/agent-home.ts';
import { AmpError } from '../../protocol/errors.ts';

/** Leaves space for a number within the 64 characters of a name. */
const nameLengthMax = 60;
/** How long to wait for the lock. A client that restarts its server may start the new one first. */
const timeoutMs = 1_500;

/** A name that was made of a project's folder stays with that folder: another one of the same name gets a number. */
export async function openAssistantHome(
  chosen: string | undefined,
  project: string,
  tell: (line: string) => void,
): Promise<AgentHome> {
  const first = chosen ?? nameOf(project);
  if (first.length > nameLengthMax) {
    throw new AmpError('AMP-1502', `A name can have at most ${nameLengthMax} characters.`);
  }
  const patientUntil = Date.now() + timeoutMs;
  for (let number = 1; ; number += 1) {
    const name = number === 1 ? first : `${first}-${number}`;
    const mark = join(folderOfAgents(), name, 'project');
    if (chosen === undefined && existsSync(mark) && readFileSync(mark, 'utf8') !== project) continue;
    const home = await openWhenFree(name, patientUntil);
    if (home === undefined) continue;
    if (chosen === undefined) writeFileSync(mark, project);
    if (number > 1) {
      tell(`Another assistant on this machine already uses the name ${first}, so you are ${name}.`);
    }
    return home;
  }
}

function nameOf(project: string): string {
  const folder = basename(project).replaceAll(/[^\p{L}\p{N}._-]+/gu, '-') || 'assistant';
  return `${folder.slice(0, 30)}@${hostname().split('.')[0]}`.slice(0, nameLengthMax);
}

/** Waits for another process to close the folder, until the Unix time `until`. A released lock causes no event. */
export async function openWhenFree(name: string, until: number): Promise<AgentHome | undefined> {
  for (; ; await pause(100)) {
    try {
      return openAgentHome(name);
    } catch (error) {
      if (!isRunningElsewhere(error)) throw error;
      if (Date.now() >= until) return undefined;
    }
  }
}
