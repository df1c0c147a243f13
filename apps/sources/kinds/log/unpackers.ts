/** The programs that turn a file into text. Each reads the open file as its standard input. */
import { spawn, spawnSync } from 'node:child_process';
import { closeSync } from 'node:fs';
import { fieldsOf } from '../../../../protocol/fields-of.ts';
import { openListed } from '../read-file.ts';

/** By the first bytes of the file. */
const unpackers: Readonly<Record<string, readonly string[]>> = {
  fd377a585a00: ['xz', '-dc', '--memlimit=256MiB'],
  '28b52ffd': ['zstd', '-dc'],
  '425a683': ['bzip2', '-dc'],
  '04224d18': ['lz4', '-dc'],
  '4c504b5348485248': [
    'journalctl',
    '--file=-',
    '--output=short-iso-precise',
    '--utc',
    '--all',
    '--quiet',
    '--no-pager',
  ],
};
const headMs = 10_000;

export function findUnpacker(start: Buffer): readonly string[] | undefined {
  return Object.entries(unpackers).find(([magic]) => start.toString('hex', 0, 8).startsWith(magic))?.[1];
}

export function unpackStart([program, ...words]: readonly string[], path: string, bytes: number): Buffer {
  const { stdout, error, status } = withFile(path, (fd) =>
    spawnSync(program!, words, { stdio: [fd, 'pipe', 'ignore'], maxBuffer: bytes, timeout: headMs }),
  );
  if (fieldsOf(error).code === 'ENOENT') throw new Error(`its owner has to install ${program}`);
  if (status !== 0 && !stdout?.length) throw new Error(`${program} cannot read it`);
  return stdout.subarray(0, bytes);
}

export async function* unpackAll(
  [program, ...words]: readonly string[],
  path: string,
): AsyncGenerator<Buffer> {
  const child = withFile(path, (fd) => spawn(program!, words, { stdio: [fd, 'pipe', 'ignore'] }));
  const ended = new Promise((resolve) => child.on('error', resolve).on('close', resolve));
  try {
    yield* child.stdout!;
    if ((await ended) !== 0) throw new Error(`${program} cannot read it to its end`);
  } finally {
    child.kill();
  }
}

function withFile<Result>(path: string, use: (fd: number) => Result): Result {
  const fd = openListed(path);
  try {
    return use(fd);
  } finally {
    closeSync(fd);
  }
}
