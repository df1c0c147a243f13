/** `ampmesh mcp install`: show what would change in the assistants' settings, and write it on consent. */
import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { AmpError } from '../../protocol/errors.ts';
import { suggest } from '../../protocol/formatting/suggest.ts';
import { readConsent } from '../../server/assistants/consent.ts';
import { registryFolder } from '../../server/assistants/hook-socket.ts';
import { readingTools } from '../../server/mcp/short-list.ts';
import { readRuleFlags } from '../access/rule-flags.ts';
import { readEditable } from '../edit-file.ts';
import { confirm } from '../terminal/confirm.ts';
import { exitCodes } from '../terminal/exit.ts';
import { command, note, print } from '../terminal/screen.ts';
import {
  type AssistantSettings,
  assistantSettings,
  type HookSettings,
  locateSettings,
  type ServerEntry,
  splitSettings,
} from './assistant-settings.ts';
import { type HookCommand, showHookCommand, wakesFlag } from './hook-settings.ts';
import {
  askForConsent,
  checkConsent,
  describeConsent,
  isFolderShared,
  prepareMemoryCopies,
  shareFolder,
  unshareFolder,
  usesFolder,
} from './install-consent.ts';
import { planChange, planHookChange } from './settings-change.ts';
import type { McpFlags } from './stdio.ts';

export interface InstallFlags extends McpFlags {
  readonly home?: string;
  readonly with?: string;
  readonly yes?: boolean;
  readonly undo?: boolean;
  readonly hooks?: boolean;
}

export async function installInAssistants(named: readonly string[], flags: InstallFlags): Promise<void> {
  const home = resolve(flags.home ?? homedir());
  // The variables describe the user's own home folder, not the folder that --home names.
  const locate = (name: string) =>
    locateSettings(assistantSettings[name]!, home, flags.home === undefined ? process.env : {});
  const chosen = chooseAssistants(named, home, locate);
  const isUndo = flags.undo === true;
  const hasHooks = !isUndo && flags.hooks !== false;

  const isUndecided = (flags.share ?? flags.wake ?? flags.with ?? flags.yes) === undefined;
  const decided = {
    ...flags,
    ...(isUndecided && hasHooks && process.stdin.isTTY && (await askForConsent())),
  };
  const consent = readConsent(isUndo ? {} : decided);
  const audience = readRuleFlags({ with: flags.with }).with;
  await checkConsent(consent, audience, hasHooks);

  const changes = chosen.flatMap((name) => {
    const settings = locate(name);
    if (isUndo) return showChanges(settings, undefined, undefined);

    const installed = readInstalled(settings);
    const tools = flags.tools ?? chooseTools(installed);
    // The name selects the assistant's key, inbox and lessons.
    const entry = entryOf({
      ...(installed?.name && { name: installed.name }),
      ...decided,
      tools,
      assistant: hasHooks ? name : undefined,
    });
    const writes = showChanges(
      settings,
      entry,
      hasHooks ? hookOf(name, consent.wakers.length > 0) : undefined,
    );
    print(...describeConsent(name, consent, audience).map((line) => `  ${line}`));
    return writes;
  });

  const changesFolder = usesFolder(consent) && (audience !== undefined || !isFolderShared());
  if (changes.length > 0 || changesFolder) {
    if (flags.yes !== true && !(await confirm('Write this?'))) {
      process.exitCode = exitCodes.failure;
      return note('Nothing was written. Answer y, or add --yes.');
    }

    if (changesFolder) await shareFolder(audience);
    for (const write of changes) write();
    for (const name of chosen) prepareMemoryCopies(name, consent.shares.has('memory'));
    const isSharing = (name: string) =>
      usesFolder(readConsent({ share: readInstalled(locate(name))?.share }));
    if (isFolderShared() && !Object.keys(assistantSettings).some(isSharing)) await unshareFolder();

    print(
      isUndo
        ? 'Undone.'
        : 'Installed. Restart the assistant, and ask it which agents are in the mesh. To uninstall, run this command with --undo.',
    );
  }

  if (hasHooks && chosen.includes('codex')) {
    print('Codex runs a new hook only after you trust it with /hooks.');
  }
  if (!isUndo && chosen.includes('claude')) {
    print(
      'Claude Code asks before it uses a tool. These only read, so you can always allow them, then or with /permissions:',
      `  ${Object.keys(readingTools)
        .map((name) => `mcp__ampmesh__${name}`)
        .join(' ')}`,
    );
  }
  if (consent.wakers.length > 0) {
    print('To let it answer while you are away, always allow its tools read_inbox and send_message.');
  } else if (!isUndo && chosen.includes('claude')) {
    print(
      'To let messages wake an idle Claude Code, start it like this (channels are a research preview):',
      command('claude', '--dangerously-load-development-channels', 'server:ampmesh'),
    );
  }
}

/** The choices in an assistant's settings, or `undefined` if ampmesh is not installed there. */
function readInstalled(settings: AssistantSettings) {
  try {
    const { entry } = splitSettings(settings, readEditable(settings.file).text);
    const words = [entry?.command, entry?.args].flat().map(String);
    const read = (flag: string) => (words.includes(flag) ? words[words.indexOf(flag) + 1] : undefined);
    return entry && { name: read('--name'), share: read('--share'), tools: read('--tools') };
  } catch {
    // `showChanges` reports settings that cannot be read.
    return undefined;
  }
}

/** An earlier installation keeps its list, because the user's prompts and permissions may name any tool. */
function chooseTools(installed: ReturnType<typeof readInstalled>): 'few' | 'all' {
  return installed === undefined || installed.tools === 'few' ? 'few' : 'all';
}

function chooseAssistants(
  named: readonly string[],
  home: string,
  locate: (name: string) => AssistantSettings,
): readonly string[] {
  const known = Object.keys(assistantSettings);
  const unknown = named.find((name) => !known.includes(name));
  if (unknown !== undefined) {
    throw new AmpError(
      'AMP-1502',
      `"${unknown}" is not one of ${known.join(', ')}.${suggest(unknown, known)}`,
    );
  }
  if (named.length > 0) return [...new Set(named)];
  const found = known.filter((name) => existsSync(locate(name).file) || existsSync(locate(name).folder));
  if (found.length > 0) return found;
  throw new AmpError(
    'AMP-1502',
    `No assistant's settings were found in ${home}. Name your assistant: ${known.join(', ')}.`,
  );
}

/** Builds the server entry with absolute paths, because an editor starts servers in any folder and without the shell's PATH. */
function entryOf(flags: InstallFlags): ServerEntry {
  const { name, node, token, tokenFile, files, assistant, tools, share, wake, daily, exchange } = flags;
  if (token !== undefined) {
    throw new AmpError('AMP-1502', 'A token must not be written into the settings. Use --token-file.');
  }
  const given = {
    name,
    node,
    'token-file': tokenFile && resolve(tokenFile),
    files: files && resolve(files),
    assistant,
    tools,
    share,
    wake,
    daily,
    exchange,
  };
  const args = [
    'mcp',
    ...Object.entries(given).flatMap(([flag, value]) => (value ? [`--${flag}`, value] : [])),
    ...(flags.wakeAuto === true ? ['--wake-auto'] : []),
    ...(flags.localModel === true ? ['--local-model'] : []),
  ];
  const program = fileURLToPath(new URL('../ampmesh.js', import.meta.url));
  const { AMPMESH_HOME: own } = process.env;
  const env = own === undefined ? {} : { env: { AMPMESH_HOME: resolve(own) } };
  return { command: process.execPath, args: [program, ...args], ...env };
}

/** Every release recognises its hooks by the words `mcp hook`. */
function hookOf(assistant: string, wakes: boolean): HookCommand {
  const script = fileURLToPath(new URL('./ampmesh-hook.cjs', import.meta.url));
  const flags = [
    '--assistant',
    assistant,
    '--registry',
    resolve(registryFolder()),
    ...(wakes ? [wakesFlag] : []),
  ];
  return [process.execPath, script, 'mcp', 'hook', ...flags];
}

/** Prints one assistant's changes, and returns the functions that write them. */
function showChanges(
  settings: AssistantSettings,
  entry: ServerEntry | undefined,
  hook: HookCommand | undefined,
) {
  const { title, file, servers, hooks, toEntry = (usual) => usual } = settings;
  const writes: (() => void)[] = [];
  const showHooks = (hookSettings: HookSettings) =>
    print(
      hook === undefined
        ? '  - the hooks of ampmesh'
        : `  + hooks: ${showHookCommand(hook, hookSettings, 'EVENT')}`,
    );
  function plan(heading: string, show: () => (() => void) | undefined): void {
    print(heading);
    try {
      const write = show();
      if (write === undefined) print('  nothing to change');
      else writes.push(write);
    } catch (error) {
      print(`  left alone: ${(error as Error).message}. Fix the file, or change it by hand.`);
      process.exitCode = exitCodes.failure;
    }
  }
  plan(`${title}: ${file}`, () => {
    const change = planChange(settings, '', entry && toEntry(entry), hook);
    for (const [sign, version] of [
      ['-', change?.before],
      ['+', change?.after],
    ]) {
      if (version !== undefined) print(`  ${sign} ${servers}.ampmesh = ${JSON.stringify(version)}`);
    }
    if (change !== undefined && hook !== undefined && hooks?.file === file) showHooks(hooks);
    return change?.write;
  });
  if (hooks !== undefined && hooks.file !== file) {
    plan(`${title}, hooks: ${hooks.file}`, () => {
      const write = planHookChange(hooks, hook);
      if (write !== undefined) showHooks(hooks);
      return write;
    });
  }
  return writes;
}
