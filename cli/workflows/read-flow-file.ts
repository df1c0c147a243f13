/** Reads a workflow or its rules from YAML. Each error is reported with file, line and column. */
import { statSync } from 'node:fs';
import { distance } from 'fastest-levenshtein';
import { readSaved } from '../../apps/llm/agent-file/read-agent-file.ts';
import { FlowMistakes, flowNameForm, type WrittenFlow } from '../../apps/workflows/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import { suggest } from '../../protocol/formatting/suggest.ts';
import { describeYamlProblem, parseYamlFile, type YamlProblem } from '../../protocol/text/yaml-file.ts';

export interface FlowFile<Written = WrittenFlow> {
  readonly written: Written;
  /** Values that a `#` cuts short, each with its place. */
  readonly warnings: readonly string[];
  /**
   * Runs `check` on the parsed file and returns its result. @throws AmpError AMP-2601 with the position of each error
   */
  located<Value>(check: (written: Written) => Value): Value;
}

const bytesMax = 2 ** 20;
const errorsShownMax = 20;

export function readFlowFile<Written = WrittenFlow>(path: string): FlowFile<Written> {
  if ((statSync(path, { throwIfNoEntry: false })?.size ?? 0) > bytesMax) {
    throw new AmpError('AMP-2601', `${path} is larger than 1 MiB. Pass long texts with --attach.`);
  }
  return parseFlowText(readSaved(path, 'The file'), path);
}

export function parseFlowText<Written = WrittenFlow>(text: string, path: string): FlowFile<Written> {
  function fail(...problems: readonly YamlProblem[]): never {
    const mistakes = problems.toSorted((a, b) => a.line - b.line || a.col - b.col);
    const told = mistakes
      .slice(0, errorsShownMax)
      .map((mistake) => `\n${describeYamlProblem(path, mistake)}`);
    const count = mistakes.length === 1 ? 'A mistake' : `${mistakes.length} mistakes`;
    throw new AmpError('AMP-2601', `${count}:${told.join('')}\n`, { file: path, mistakes });
  }
  const yaml = parseYamlFile(text.normalize(), { fail, textKeys: ['set', 'each', 'options'] });
  const written = yaml.toJson() as Written;
  return {
    written,
    warnings: yaml.warnings.map((warning) => describeYamlProblem(path, warning)),
    located(check) {
      try {
        return check(written);
      } catch (error) {
        if (!(error instanceof FlowMistakes)) throw error;
        return fail(...error.mistakes.map((mistake) => yaml.locate(mistake.path, mistake.what)));
      }
    },
  };
}

/** `--set name=value`; a value is always a text. @throws AmpError AMP-1502 */
export function readSetFlags(all: readonly string[] = []): Record<string, string> {
  return Object.fromEntries(
    all.map((assignment) => {
      const [name = '', ...value] = assignment.split('=');
      if (value.length === 0 || !flowNameForm.test(name)) {
        throw new AmpError('AMP-1502', `--set takes NAME=VALUE, such as version=1.4, not "${assignment}".`);
      }
      return [name, value.join('=')];
    }),
  );
}

/**
 * Refuses a `--set` name that the file never mentions and that differs from a default only in case or by one character.
 * The workflow would silently run with the default. Returns a warning for each other such name, if a default is in use.
 * @throws AmpError AMP-1502
 */
export function checkSetNames(
  set: Readonly<Record<string, string>>,
  written: WrittenFlow,
): readonly string[] {
  const words = new Set(JSON.stringify(written).split(/[^\p{L}\p{N}_-]+/u));
  const unset = Object.keys(written.set ?? {}).filter((name) => !Object.hasOwn(set, name));
  const unused = Object.keys(set).filter((key) => !words.has(key));
  for (const name of unused) {
    const meant = unset.find(
      (other) => distance(name.toLowerCase(), other.toLowerCase()) <= (other.length > 3 ? 1 : 0),
    );
    if (meant !== undefined) {
      throw new AmpError(
        'AMP-1502',
        `The workflow does not use "${name}". Did you mean --set ${meant}? Otherwise declare "${name}" under "set:".`,
      );
    }
  }
  if (unset.length === 0) return [];
  return unused.map(
    (name) =>
      `The workflow never mentions "${name}", and uses its default for ${unset.join(', ')}.${suggest(name, unset)}`,
  );
}
