/** Registers the service with the system's service manager: systemd, launchd or the Windows Task Scheduler. */
import { spawn, spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, mkdirSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { homedir, hostname, userInfo } from 'node:os';
import { basename, delimiter, dirname, join, resolve } from 'node:path';
import { homeFolder } from '../../node/local/home-folder.ts';
import { commandArguments } from '../../node/local/own-command.ts';
import { listUnitHosts } from '../../node/local/shared-home.ts';
import { AmpError } from '../../protocol/errors.ts';
import { writeLaunchAgent, writeLogonTask, writeSystemdUnit } from './autostart-files.ts';

export interface ServiceManager {
  /** Registers and starts the service. Returns a sentence that says when it runs. */
  install(): string;
  /** Stops the service and unregisters it. */
  uninstall(): void;
  isInstalled(): boolean;
  /** A sentence if the installed service stops with the user's last session, such as an SSH login. */
  findWarning?(): string | undefined;
}

/**
 * The variables that a service manager would pass on. Everything else comes from `service.env`, as it does after a
 * reboot.
 */
const managerVariables = /^(HOME|USER|LOGNAME|SHELL|PATH|TMPDIR|XDG_RUNTIME_DIR)$/;
const toolMs = 90_000;

/** Returns `undefined` where there is none, as in most containers. */
export function findServiceManager(): ServiceManager | undefined {
  if (process.platform === 'win32') return taskScheduler();
  return process.platform === 'darwin' ? launchd() : systemd();
}

/** Starts the service without a manager. Nothing starts it again after a reboot. */
export async function startDetached(): Promise<void> {
  const [program = '', ...args] = serviceCommand();
  const env = Object.entries(process.env).filter(
    ([name]) => process.platform === 'win32' || managerVariables.test(name),
  );
  const options = { cwd: homeFolder(), env: Object.fromEntries(env), windowsHide: true };
  const child = spawn(program, args, { ...options, detached: true, stdio: 'ignore' });
  child.unref();
  await once(child, 'spawn');
}

/** The command that a manager starts. */
export function serviceCommand(): readonly string[] {
  return [
    findStableNode(),
    ...commandArguments('service', ...(isUsualHome() ? [] : [resolve(homeFolder())])),
  ];
}

const isUsualHome = () => resolve(homeFolder()) === join(homedir(), '.ampmesh');

function unitName(): string {
  const digest = createHash('sha256').update(resolve(homeFolder())).digest('hex');
  return isUsualHome() ? 'ampmesh' : `ampmesh-${digest.slice(0, 8)}`;
}

/** Homebrew's link in PATH survives an upgrade of Node.js, unlike the path of the running program. */
function findStableNode(): string {
  const links = (process.env.PATH ?? '')
    .split(delimiter)
    .filter((folder) => /^\/(usr|opt)\//.test(folder))
    .map((folder) => join(folder, basename(process.execPath)));
  return (
    links.find((link) => existsSync(link) && realpathSync(link) === process.execPath) ?? process.execPath
  );
}

function systemd(): ServiceManager | undefined {
  const variables = attempt('systemctl', '--user', 'show-environment');
  const read = (name: string) => new RegExp(`^${name}=(.*)$`, 'm').exec(variables ?? '')?.[1];
  // The manager of another home folder, as under `sudo` or a changed HOME, would not find the unit.
  if (read('HOME') !== homedir()) return undefined;
  const unit = `${unitName()}.service`;
  const file = join(read('XDG_CONFIG_HOME') ?? join(homedir(), '.config'), 'systemd', 'user', unit);
  const { username } = userInfo();
  const lingerFile = `/var/lib/systemd/linger/${username}`;
  const stopsAtLogout = `It runs as the systemd user unit ${unit}, but only while you are logged in. To start it with the machine, run: sudo loginctl enable-linger ${username}`;
  return {
    isInstalled: () => existsSync(file),
    findWarning: () => (existsSync(file) && !existsSync(lingerFile) ? stopsAtLogout : undefined),
    install() {
      save(file, writeSystemdUnit(serviceCommand(), listUnitHosts()));
      run('systemctl', '--user', 'daemon-reload');
      run('systemctl', '--user', 'enable', '--now', unit);
      const lingers =
        existsSync(lingerFile) ||
        attempt('loginctl', '--no-ask-password', 'enable-linger', username) !== undefined;
      return lingers
        ? `It runs as the systemd user unit ${unit}, and starts with the machine.`
        : stopsAtLogout;
    },
    uninstall() {
      run('systemctl', '--user', 'disable', '--now', unit);
      rmSync(file);
      run('systemctl', '--user', 'daemon-reload');
    },
  };
}

function launchd(): ServiceManager | undefined {
  const { uid, homedir: accountHome } = userInfo();
  const domain = `gui/${uid}`;
  const label = `org.ampmesh.${unitName()}`;
  // Over SSH, a user who is not logged in at the screen has no such domain.
  if (accountHome !== homedir() || attempt('launchctl', 'print', domain) === undefined) return undefined;
  const file = join(homedir(), 'Library', 'LaunchAgents', `${label}.plist`);
  const isLoaded = () => attempt('launchctl', 'print', `${domain}/${label}`) !== undefined;
  return {
    isInstalled: () => existsSync(file),
    install() {
      save(file, writeLaunchAgent(label, serviceCommand()));
      if (isLoaded()) run('launchctl', 'kickstart', `${domain}/${label}`);
      else run('launchctl', 'bootstrap', domain, file);
      return `It runs as the launchd agent ${label}, and starts when you log in.`;
    },
    uninstall() {
      if (isLoaded()) run('launchctl', 'bootout', `${domain}/${label}`);
      rmSync(file);
    },
  };
}

function taskScheduler(): ServiceManager {
  const name = `${unitName()}-${userInfo().username}`;
  return {
    isInstalled: () => attempt('schtasks', '/Query', '/TN', name) !== undefined,
    install() {
      const file = homeFolder('service', 'task.xml');
      const user = `${process.env.USERDOMAIN ?? hostname()}\\${userInfo().username}`;
      save(file, Buffer.from(`\ufeff${writeLogonTask(user, serviceCommand())}`, 'utf16le'));
      run('schtasks', '/Create', '/F', '/TN', name, '/XML', file);
      run('schtasks', '/Run', '/TN', name);
      return `It runs as the scheduled task ${name}, and starts when you log in.`;
    },
    uninstall: () => run('schtasks', '/Delete', '/F', '/TN', name),
  };
}

function save(file: string, content: string | Buffer): void {
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, content, { mode: 0o644, flush: true });
}

const call = (program: string, args: readonly string[]) =>
  spawnSync(program, args, { encoding: 'utf8', timeout: toolMs, windowsHide: true });

/** Returns the output, or `undefined` if the program is missing or fails. */
function attempt(program: string, ...args: readonly string[]): string | undefined {
  const { status, stdout } = call(program, args);
  return status === 0 ? stdout : undefined;
}

function run(program: string, ...args: readonly string[]): void {
  const { status, stderr, error } = call(program, args);
  if (status === 0) return;
  const what = `"${[program, ...args].join(' ')}" failed: ${error?.message ?? stderr.trim()}`;
  throw new AmpError(
    'AMP-1503',
    what,
    {},
    error,
    'To run without the service manager, use "ampmesh up --detach".',
  );
}
