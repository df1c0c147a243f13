/** A flag that takes a list may also be repeated. Commander would keep only its last value. */
import type { Command, Option } from 'commander';

/** The name of its value declares a flag a list. */
const listValue =
  /<(?:names|people|kinds|fields|labels|limits|rights|mechanisms|seeds|columns|machines|list)>$/;
const otherLists = ['--approve <rule>', '--needs <what>', '--status <status>', '--type <type>'];
/** Values of `--approve` that cannot be part of a list. */
const approvalRules = ['writes', 'all', 'none'];

function isList({ flags, description, argChoices, parseArg }: Option): boolean {
  if (argChoices !== undefined) return false;
  if (listValue.test(flags) || otherLists.includes(flags)) return true;
  // `--node` and `--agent` are lists only in the commands whose help says so.
  return parseArg === undefined && /\bcommas\b/.test(description);
}

export function joinRepeatedLists(command: Command): void {
  for (const option of command.options) {
    const takesValue = option.required || option.optional;
    if (takesValue && !option.variadic && isList(option)) joinRepeats(command, option);
  }
  command.commands.forEach(joinRepeatedLists);
}

function joinRepeats(command: Command, option: Option): void {
  const parse = option.parseArg ?? ((text: string): unknown => text);
  let given = '';

  option.argParser((value: string) => {
    const isRepeated = command.getOptionValueSource(option.attributeName()) === 'cli';
    given = isRepeated ? join(option, given, value) : value;
    return parse(given, undefined);
  });
}

function join({ long }: Option, earlier: string, value: string): string {
  if (long !== '--approve') return `${earlier},${value}`;
  // A list of tools includes the tools that write.
  if (!approvalRules.includes(earlier) && value === 'writes') return earlier;
  if (approvalRules.includes(value)) return value;
  if (earlier === 'all') return earlier;
  return approvalRules.includes(earlier) ? value : `${earlier},${value}`;
}
