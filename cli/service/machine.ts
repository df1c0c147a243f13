/** Facts about this machine that change how `ampmesh up` sets it up. */
import { spawnSync } from 'node:child_process';
import { globSync } from 'node:fs';

/** A machine with a battery is probably a laptop, which is often away. */
export function hasBattery(): boolean {
  const ask = (program: string, ...args: string[]) =>
    spawnSync(program, args, { encoding: 'utf8', timeout: 10_000, windowsHide: true }).stdout ?? '';
  if (process.platform === 'darwin') return ask('pmset', '-g', 'batt').includes('InternalBattery');
  if (process.platform === 'win32') {
    return (
      ask('powershell', '-NoProfile', '-Command', '(Get-CimInstance Win32_Battery).DeviceID').trim() !== ''
    );
  }
  return globSync('/sys/class/power_supply/BAT*').length > 0;
}
