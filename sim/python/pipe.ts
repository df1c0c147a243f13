/** A blocking exchange of lines with another process. A simulated run is synchronous, so it cannot use streams. */
import { closeSync, readSync, writeFileSync } from 'node:fs';

const newline = 0x0a;

export class Pipe {
  readonly #input: number;
  readonly #output: number;
  readonly #buffer = Buffer.alloc(64 * 1024);

  constructor(input: number, output: number) {
    this.#input = input;
    this.#output = output;
  }

  /** Returns the reply, or `undefined` if the other process has closed its end. */
  exchange(line: string): string | undefined {
    try {
      writeFileSync(this.#output, `${line}\n`);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'EPIPE') return undefined;
      throw error;
    }
    return this.#readLine();
  }

  /** Returns when the other process has closed its end too. */
  close(): void {
    closeSync(this.#output);
    while (this.#readLine() !== undefined);
    closeSync(this.#input);
  }

  #readLine(): string | undefined {
    const chunks: Buffer[] = [];
    while (chunks.at(-1)?.at(-1) !== newline) {
      const count = this.#read();
      if (count === 0) return undefined;
      chunks.push(Buffer.from(this.#buffer.subarray(0, count)));
    }
    return Buffer.concat(chunks).toString();
  }

  #read(): number {
    for (;;) {
      try {
        return readSync(this.#input, this.#buffer);
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code !== 'EINTR') throw error;
      }
    }
  }
}
