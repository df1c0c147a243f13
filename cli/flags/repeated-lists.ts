/** A flag that takes a list may also be repeated. Commander would keep only its last value. */
import type { Command, Option } from 'commander';

/** The name of its value declares a flag a list. */
const listValue = /<(?:names|people|kinds|fields|labels|limits|rights|mechanisms|seeds)>$/;
const otherLists = ['--approve <rule>', '--needs <what>', '--status <status>', '--type <type>'];
/** Values of `--approve` that cannot be part of a list. */
const approvalRules = ['writes', 'all', 'none'];

/** `--node` and `--agent` are lists only in the commands whose help says so. */
const isList = ({ flags, description }: Option) =>
  listValue.test(flags) || otherLists.includes(flags) || /\bcommas\b/.test(description);

export function joinRepeatedLists(command: Command): void {
  for (const option of command.options) {
    if (isList(option) && option.parseArg === undefined) {
      option.argParser((value: string, earlier: string) =>
        command.getOptionValueSource(option.attributeName()) === 'cli' ? join(option, earlier, value) : value,
      );
    }
  }
  command.commands.forEach(joinRepeatedLists);
}

function join({ long }: Option, earlier: string, value: string): string {
  if (long !== '--approve') return `${earlier},${value}`;
  // A list of tools includes those that write.
  if (!approvalRules.includes(earlier) && value === 'writes') return earlier;
  if (approvalRules.includes(value)) return value;
  if (earlier === 'all') return earlier;
  return approvalRules.includes(earlier) ? value : `${earlier},${value}`;
}
