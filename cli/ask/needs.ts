/** Parses `--needs`, the resources that an agent must have announced. */
import { readGpuMemory } from '../../node/llm-scheduler/model-settings.ts';
import { AmpError } from '../../protocol/errors.ts';
import type { ResourceNeeds } from '../../protocol/own-marks.ts';

const example = 'gpu-memory=16GB,model=qwen3,tool=ffmpeg,tag=eu,lang=de,load=0.5';

export const needsFlag = [
  '--needs <what>',
  `use only agents that have these resources. Example: ${example}. "load" is the highest load that an agent may have, from 0 to 1`,
] as const;

/** @throws AmpError AMP-1502 */
export function parseNeeds(text: string | undefined): ResourceNeeds | undefined {
  return text?.split(',').reduce(addNeed, {});
}

function addNeed(needs: ResourceNeeds, pair: string): ResourceNeeds {
  const [, name, value = ''] = /^\s*([\w-]+)\s*=\s*(\S.{0,63}?)\s*$/.exec(pair) ?? [];
  const gpuMemoryMiBMin = readGpuMemory(value);
  if (name === 'model' || name === 'tool' || name === 'tag') {
    return { ...needs, [`${name}s`]: [...(needs[`${name}s`] ?? []), value] };
  }
  if (name === 'gpu-memory' && gpuMemoryMiBMin !== undefined) return { ...needs, gpuMemoryMiBMin };
  if (name === 'lang') return { ...needs, lang: value };
  if (name === 'load' && Number(value) >= 0 && Number(value) <= 1) {
    return { ...needs, loadMax: Number(value) };
  }
  throw new AmpError('AMP-1502', `--needs cannot read "${pair}". It takes requirements such as ${example}.`);
}
