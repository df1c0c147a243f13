/** One file whose blocks the service holds in advance, so that its node can register itself on a full disk. */
import { existsSync, linkSync, statSync, writeFileSync } from 'node:fs';
import { isDiskFullError, unlessDiskFull } from './disk-space.ts';
import { homeFolder } from './home-folder.ts';
import { writePrivateFile } from './private-file.ts';

/** A registration has about 2 kB. */
const spareBytes = 16_384;
const spareFile = () => homeFolder('service', 'spare');

export function reserveSpareFile(): void {
  if (!existsSync(spareFile())) unlessDiskFull(() => writePrivateFile(spareFile(), ' '.repeat(spareBytes)));
}

/** On a full disk, the file becomes a second name of the spare one, unless another file has that. */
export function writeJsonOrUseSpare(file: string, value: object): void {
  const text = JSON.stringify(value);
  try {
    writePrivateFile(file, text);
  } catch (error) {
    const isFree = statSync(spareFile(), { throwIfNoEntry: false })?.nlink === 1;
    if (!isDiskFullError(error) || !isFree || Buffer.byteLength(text) > spareBytes) throw error;

    const padded = Buffer.alloc(spareBytes, ' ');
    padded.write(text);
    writeFileSync(spareFile(), padded, { flag: 'r+' });
    linkSync(spareFile(), file);
  }
}
