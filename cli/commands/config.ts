/**
 * `ampmesh config show|reload`: prints every setting with its value and source, or makes a node reload its settings.
 */
import type { Command } from 'commander';
import { settleNode } from '../../server/joined-mesh.ts';
import { settingNames, settings, toFlag, toVariable } from '../../server/settings.ts';
import { callAsOperator, type OperatorFlags, withOperatorFlags } from '../connect/operator-calls.ts';
import { json, print, table } from '../terminal/screen.ts';

export function addConfigCommand(program: Command): void {
  const config = program.command('config').summary('show or reload the settings');
  withOperatorFlags(config.command('reload'))
    .summary('reload the configuration file of a running node')
    .addHelpText('before', 'Examples:\n  ampmesh config reload\n')
    .action(async (flags: OperatorFlags) => {
      const done = await callAsOperator<Record<'applied' | 'needRestart', string[]>>(flags, 'POST /upkeep', {
        chore: 'reload',
      });
      if (flags.json === true) return print(json(done));
      print(done.applied.length > 0 ? `Applied: ${done.applied.join(', ')}.` : 'No setting was applied.');
      if (done.needRestart.length > 0) print(`Needs a restart: ${done.needRestart.join(', ')}.`);
    });
  config
    .command('show')
    .summary('list every setting with its value')
    .addHelpText(
      'before',
      'Examples:\n  ampmesh config show --origin\n  ampmesh config show --config ampmesh.yaml --json\n',
    )
    .option('--config <file>', 'YAML file with settings (env: AMPMESH_CONFIG)')
    .option('--origin', 'also show where each value was set, for example in the configuration file')
    .option('--json', 'print JSON')
    .action(async (flags: { config?: string; origin?: boolean; json?: boolean }) => {
      const { values, origins } = await settleNode({
        flags: {},
        environment: process.env,
        file: flags.config ?? process.env.AMPMESH_CONFIG,
      });
      const shown = settingNames.map((name) => ({
        name,
        value: settings[name].isSecret === true && String(values[name]) !== '' ? '(secret)' : values[name],
        origin: origins[name],
        flag: `--${toFlag(name)}`,
        variable: toVariable(name),
        about: settings[name].about,
      }));
      if (flags.json === true) return print(json(shown));
      const from = (cell: string) => (flags.origin === true ? [cell] : []);
      print(
        table(
          ['setting', 'value', ...from('from'), 'what it is'],
          shown.map((setting) => [
            setting.name,
            String(setting.value),
            ...from(setting.origin),
            setting.about,
          ]),
        ),
      );
    });
}
