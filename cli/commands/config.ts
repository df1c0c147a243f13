/** `ampmesh config show`: every setting, its value, and with `--origin` where it came from. */
import type { Command } from 'commander';
import { settleNode } from '../running/joined-mesh.ts';
import { json, print, table } from '../screen.ts';
import { settingNames, settings, toFlag, toVariable } from '../settings.ts';

export function addConfigCommand(program: Command): void {
  program
    .command('config')
    .summary('look at the settings')
    .command('show')
    .summary('every setting and its value')
    .addHelpText(
      'before',
      'Examples:\n  ampmesh config show --origin\n  ampmesh config show --config ampmesh.yaml --json\n',
    )
    .option('--config <file>', 'YAML file with settings (AMPMESH_CONFIG)')
    .option('--origin', 'where each value came from')
    .option('--json', 'one line of JSON')
    .action(async (flags: { config?: string; origin?: boolean; json?: boolean }) => {
      const { values, origins } = await settleNode({
        flags: {},
        environment: process.env,
        file: flags.config ?? process.env.AMPMESH_CONFIG,
      });
      const shown = settingNames.map((name) => ({
        name,
        value: settings[name].isSecret === true && values[name] !== '' ? '(secret)' : values[name],
        origin: origins[name],
        flag: `--${toFlag(name)}`,
        variable: toVariable(name),
        about: settings[name].about,
      }));
      if (flags.json === true) return print(json(shown));
      const from = (one: string) => (flags.origin === true ? [one] : []);
      print(
        table(
          ['setting', 'value', ...from('from'), 'what it is'],
          shown.map((one) => [one.name, String(one.value), ...from(one.origin), one.about]),
        ),
      );
    });
}
