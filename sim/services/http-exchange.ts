/** HTTP between simulated processes: whole requests, and replies in pieces. */

export interface HttpRequest {
  readonly method: string;
  readonly url: URL;
  /** With names in lower case. */
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Buffer;
}

export type ConnectionError = 'ECONNREFUSED' | 'ECONNRESET';

export interface HttpReply {
  begin(status: number, headers: Readonly<Record<string, string>>): void;
  write(piece: string | Uint8Array): void;
  end(): void;
  fail(code: ConnectionError): void;
}

/** Returns a function that the caller calls if it hangs up before the end. */
export type ServeHttp = (request: HttpRequest, reply: HttpReply) => () => void;

export const toConnectionError = (code: ConnectionError) => Object.assign(new Error(code), { code });
