/** `ampmesh completion bash|zsh`: prints a script that completes commands and flags without starting Node. */
import { Argument, type Command } from 'commander';
import { print } from '../terminal/screen.ts';

export function addCompletionCommand(program: Command): void {
  program
    .command('completion')
    .summary('print a shell completion script')
    .addHelpText(
      'before',
      'Examples:\n  source <(ampmesh completion bash)     add this line to ~/.bashrc\n  source <(ampmesh completion zsh)      add this line to ~/.zshrc\n',
    )
    .addArgument(new Argument('<shell>', 'your shell').choices(['bash', 'zsh']))
    .action((shell: string) => print(...renderCompletion(program, shell).split('\n')));
}

function renderCompletion(program: Command, shell: string): string {
  return `${shell === 'zsh' ? 'autoload -U +X compinit bashcompinit && compinit && bashcompinit\n' : ''}_ampmesh_words() {
  case "$1" in
${renderCases(program, program.name()).join('\n')}
    *) return 1 ;;
  esac
}
_ampmesh() {
  local found=ampmesh at
  for ((at = 1; at < COMP_CWORD; at++)); do
    _ampmesh_words "$found \${COMP_WORDS[at]}" >/dev/null && found="$found \${COMP_WORDS[at]}"
  done
  COMPREPLY=($(compgen -W "$(_ampmesh_words "$found")" -- "\${COMP_WORDS[COMP_CWORD]}"))
}
complete -o default -F _ampmesh ampmesh`;
}

function renderCases(command: Command, path: string): string[] {
  const help = command.createHelp();
  const children = help.visibleCommands(command).filter((child) => child.name() !== 'help');
  const words = [
    ...children.map((child) => child.name()),
    ...help.visibleOptions(command).map(({ long }) => long),
  ];
  return [
    `    '${path}') echo '${words.join(' ')}' ;;`,
    ...children.flatMap((child) => renderCases(child, `${path} ${child.name()}`)),
  ];
}
