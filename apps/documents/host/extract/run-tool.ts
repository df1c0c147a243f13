/** Runs the optional programs that reading uses: Tesseract, and the converters that an owner names. */
import { spawn, spawnSync } from 'node:child_process';
import { mkdir, mkdtemp, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { extname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { AmpError } from '../../../../protocol/errors.ts';
import {
  type Converters,
  extractionLimits,
  showMebibytes,
  type ToolCall,
  type ToolResult,
} from './extracted.ts';

const { fileBytesMax } = extractionLimits;
/** Each further language slows Tesseract down. */
const languagesMax = 4;
export const ocrAdvice =
  'Install Tesseract with your languages, as in "apt install tesseract-ocr tesseract-ocr-deu" or "brew install tesseract".';

let languages: readonly string[] | undefined;

/** The languages that OCR uses. Empty if Tesseract is missing or `AMPMESH_OCR` is `off`. It is looked up once. */
export function listOcrLanguages(): readonly string[] {
  const chosen = process.env.AMPMESH_OCR;
  if (chosen === 'off') return [];
  languages ??= (spawnSync('tesseract', ['--list-langs'], { encoding: 'utf8', timeout: 20_000 }).stdout ?? '')
    .split(/\r?\n/)
    .filter((line) => /^[\w/]+$/.test(line) && !/^(osd|equ|snum)$/.test(line));
  if (languages.length === 0) return [];
  if (chosen) return chosen.split('+');
  return languages.length > languagesMax ? ['eng'] : languages;
}

/** Normalises the extensions. @throws AmpError AMP-1502 */
export function checkConverters(given: Iterable<readonly [string, string]>): Converters {
  const entries = Array.from(given, ([name, command]) => {
    const extension = name.toLowerCase().replace(/^\*?\./, '');
    if (/^[a-z\d]{1,16}$/.test(extension) && (command === 'libreoffice' || command.includes('{input}'))) {
      return [extension, command];
    }
    throw new AmpError(
      'AMP-1502',
      `The converter "${name}=${command}" needs a file extension, and either "libreoffice" or a command with {input}, as in "rst=pandoc -t gfm {input}".`,
    );
  });
  return Object.fromEntries(entries);
}

/** Never rejects. `signal` stops the program. */
export async function runTool(
  call: ToolCall,
  converters: Converters,
  signal: AbortSignal,
): Promise<ToolResult> {
  try {
    if (call.kind === 'converter') {
      return await convert(call.bytes, call.extension, converters[call.extension]!, signal);
    }
    const chosen = listOcrLanguages();
    if (chosen.length === 0) {
      return {
        failure: process.env.AMPMESH_OCR === 'off' ? 'AMPMESH_OCR is off' : 'Tesseract is not installed',
      };
    }
    // Mode 1 also detects the page's orientation.
    const command = ['tesseract', 'stdin', 'stdout', '-l', chosen.join('+'), '--psm', '1', 'tsv'];
    return {
      bytes: call.bytes.length === 0 ? call.bytes : await run(command, call.bytes, signal),
      extension: 'tsv',
    };
  } catch (error) {
    return { failure: signal.aborted ? 'it took too long' : (error as Error).message };
  }
}

/** The result is the largest file in the folder `{output}`, or else the standard output as Markdown. */
async function convert(
  bytes: Uint8Array,
  extension: string,
  command: string,
  signal: AbortSignal,
): Promise<ToolResult> {
  const folder = await mkdtemp(join(tmpdir(), 'ampmesh-convert-'));
  try {
    // The copy has a fixed name, so a file's own name never reaches the command.
    const input = join(folder, `input.${extension}`);
    const output = join(folder, 'output');
    await Promise.all([writeFile(input, bytes), mkdir(output)]);
    const words =
      command === 'libreoffice'
        ? [
            'soffice',
            `-env:UserInstallation=${pathToFileURL(join(folder, 'profile'))}`,
            '--headless',
            '--convert-to',
            'pdf',
            '--outdir',
            output,
            input,
          ]
        : (command.match(/(?:"[^"]*"|'[^']*'|[^\s"'])+/g) ?? []).map((word) =>
            word
              .replaceAll(/"([^"]*)"|'([^']*)'/g, '$1$2')
              .replaceAll(/\{(input|output)\}/g, (_, name) => (name === 'input' ? input : output)),
          );
    const printed = await run(words, new Uint8Array(), signal);
    const written = await Promise.all(
      (await readdir(output)).map(async (name) => ({ name, info: await stat(join(output, name)) })),
    );
    const [largest] = written.filter(({ info }) => info.isFile()).sort((a, b) => b.info.size - a.info.size);
    if (largest !== undefined && largest.info.size > fileBytesMax) throw new Error(tooMuchOutput);
    if (largest !== undefined) {
      return {
        bytes: await readFile(join(output, largest.name)),
        extension: extname(largest.name).slice(1).toLowerCase(),
      };
    }
    if (printed.length === 0 || command === 'libreoffice' || command.includes('{output}')) {
      throw new Error(`${words[0]} wrote nothing`);
    }
    return { bytes: printed, extension: 'md' };
  } finally {
    await rm(folder, { recursive: true, force: true, maxRetries: 3 });
  }
}

const tooMuchOutput = `its output is larger than ${showMebibytes(fileBytesMax)}`;

/** Runs a program without a shell, and returns its standard output. */
function run(
  [program = '', ...args]: readonly string[],
  input: Uint8Array,
  signal: AbortSignal,
): Promise<Buffer> {
  signal.throwIfAborted();
  const { promise, resolve, reject } = Promise.withResolvers<Buffer>();
  // Tesseract's threads slow it down on a busy machine. A process group lets us stop the children of a launcher too.
  const isGroup = process.platform !== 'win32';
  const child = spawn(program, args, {
    env: { ...process.env, OMP_THREAD_LIMIT: program === 'tesseract' ? '1' : process.env.OMP_THREAD_LIMIT },
    detached: isGroup,
    windowsHide: true,
  });
  const chunks: Buffer[] = [];
  let outputBytes = 0;
  let complaint = '';
  const stop = () => {
    try {
      if (child.pid !== undefined) process.kill(isGroup ? -child.pid : child.pid, 'SIGKILL');
    } catch (error) {
      reject(error);
    }
  };
  signal.addEventListener('abort', stop);
  process.once('exit', stop);
  child.stdout.on('data', (chunk: Buffer) => {
    outputBytes += chunk.length;
    outputBytes > fileBytesMax ? stop() : chunks.push(chunk);
  });
  child.stderr.on('data', (chunk: Buffer) => {
    complaint = `${complaint}${chunk}`.slice(-200);
  });
  // A program that exits without reading its input reports that through its exit code.
  child.stdin.on('error', () => undefined).end(input);
  child.on('error', (error: NodeJS.ErrnoException) =>
    reject(error.code === 'ENOENT' ? new Error(`${program} is not installed`) : error),
  );
  child.on('close', (code) => {
    if (outputBytes > fileBytesMax) reject(new Error(tooMuchOutput));
    else if (code === 0) resolve(Buffer.concat(chunks));
    else reject(new Error(`${program} ended with code ${code} (${complaint.trim().split('\n').at(-1)})`));
  });
  return promise.finally(() => {
    signal.removeEventListener('abort', stop);
    process.off('exit', stop);
  });
}
