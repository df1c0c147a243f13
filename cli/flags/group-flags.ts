import assert from 'node:assert/strict';
import type { Command } from 'commander';

/** Lists a command's flags under headings in its help, in this order. The remaining flags come last. */
export function groupFlags(command: Command, groups: Readonly<Record<string, string>>): void {
  const ordered = Object.entries(groups).flatMap(([heading, names]) =>
    names.split(' ').map((name) => {
      const option = command.options.find(({ long }) => long === `--${name}`);
      assert(option !== undefined, `${command.name()} has no flag --${name}`);
      return option.helpGroup(`${heading}:`);
    }),
  );
  // Commander orders the headings by their first flags.
  Object.assign(command.options, [...new Set([...ordered, ...command.options])]);
}
