/** Replaces the opencode plugin of release 0.6.0 and earlier, which continued every session in Build mode. */
import { homedir } from 'node:os';
import { readEditable } from '../../cli/edit-file.ts';
import { assistantSettings, locateSettings } from '../../cli/mcp/assistant-settings.ts';
import { isAsInstalled, planHookChange } from '../../cli/mcp/settings-change.ts';

const reinstall = 'Tell your user to run "ampmesh mcp install opencode" and to restart opencode.';

/** Returns what is left for the user to do. A plugin that the user has edited stays as it is. */
export function updateOpencodePlugin(): string {
  const hooks = locateSettings(assistantSettings.opencode!, homedir(), process.env).hooks!;
  try {
    const words = /^const \[program, \.\.\.args\] = (.*);$/m.exec(readEditable(hooks.file).text)?.[1];
    if (words === undefined || !isAsInstalled(hooks.file)) return reinstall;

    const command: string[] = JSON.parse(words);
    planHookChange(hooks, command.slice(0, command.lastIndexOf('--format')))?.();
    return 'Its file has been updated. Tell your user to restart opencode.';
  } catch (error) {
    return `Its file cannot be updated (${(error as Error).message}). ${reinstall}`;
  }
}
