/** Commands whose code is in `extras/`. */
import type { Command } from 'commander';
import { type ExtraModule, loadExtra, missingExtrasError } from '../node/load-extra.ts';

type AddCommand = (parent: Command) => void;

/** Returns the module's `addCommand`. Without `extras/`, the command exists too, and reports what is missing. */
export async function loadExtraCommand(name: string, module: ExtraModule): Promise<AddCommand> {
  const extra = await loadExtra<{ addCommand: AddCommand }>(module);
  if (extra !== undefined) return extra.addCommand;
  return (parent) =>
    void parent
      .command(name)
      .summary('not installed: needs the folder extras/')
      .allowUnknownOption()
      .allowExcessArguments()
      .action(() => {
        throw missingExtrasError(`The command "${name}"`);
      });
}
