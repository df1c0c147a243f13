/**
 * Unwraps the logs of Docker and of Kubernetes' runtimes (CRI). Both become `TIME STREAM F MESSAGE`. The pieces of a long
 * message are joined in the line of the last one, and the others become empty, so that line numbers stay valid.
 */

const wrapped = /^\n*(?:\{"log":"|\d{4}-\S{15,31} std(?:out|err) [PF](?: |$))/;
const criLine = /^(\S+) (stdout|stderr) ([PF])(?: |$)(.*)/s;
const partialMark = / std(?:out|err) P |","stream":"(?<![^\\]\\n","stream":")/;
/** Each line of a stack trace has a time of its own. */
const traceLine =
  /^\S+ std(?:out|err) F (?:\s|$|Caused by: |Traceback \(|[\w.$]{1,200}(?:Exception|Error)(?::|$))/;

export const isContainerLog = (start: string) => wrapped.test(start);
export const continuesTrace = (line: string) => traceLine.test(line);
export const mayHavePieces = (bytes: Buffer) => partialMark.test(bytes.toString('latin1'));

export function unwrapContainerLines(text: string): string {
  const lines = text.split('\n');
  const unfinished = new Map<string, { readonly at: number; readonly text: string }>();

  for (const [at, line] of lines.entries()) {
    const piece = readPiece(line);
    if (piece === undefined) continue;
    const earlier = unfinished.get(piece.stream);
    const joined = (earlier?.text ?? `${piece.time} ${piece.stream} F `) + piece.message;
    if (earlier !== undefined) lines[earlier.at] = '';
    lines[at] = joined + piece.labels;
    if (piece.isPartial) unfinished.set(piece.stream, { at, text: joined });
    else unfinished.delete(piece.stream);
  }
  return lines.join('\n');
}

/** Moves a cut between lines back, so that it splits no message. A message that fills all of `bytes` is split anyway. */
export function cutBetweenMessages(bytes: Buffer, cut: number): number {
  for (let end = cut; end > 1;) {
    const start = bytes.lastIndexOf('\n', end - 2) + 1;
    if (!readPiece(bytes.toString('utf8', start, end - 1))?.isPartial) return end;
    end = start;
  }
  return cut;
}

function readPiece(line: string) {
  if (!line.startsWith('{"log":"')) {
    const [, time, stream, tag, message = ''] = criLine.exec(line) ?? [];
    return stream === undefined ? undefined : { time, stream, message, isPartial: tag === 'P', labels: '' };
  }

  try {
    const { log, stream, time, ...rest } = JSON.parse(line) as {
      log: string;
      stream?: string;
      time?: string;
    };
    if (typeof time !== 'string' || (stream !== 'stdout' && stream !== 'stderr')) return undefined;
    const labels = Object.keys(rest).length === 0 ? '' : ` ${JSON.stringify(rest)}`;
    const message = log.replace(/\r?\n$/, '').replaceAll('\n', '\\n');
    // Docker ends every whole line with a line break.
    return { time, stream, message, isPartial: !log.endsWith('\n'), labels };
  } catch {
    // The line is still being written, and stays as it is.
    return undefined;
  }
}
