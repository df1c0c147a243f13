/** Decides whether a file's raw lines may leave. Other formats can hold content that their readers leave out. */

const otherFormats =
  /\.(?:pdf|docx?|xls[xmb]?|pptx?|od[tsp]|zip|gz|epub|mbox|eml|mht|mhtml|x?html?|[ct]sv|png|jpe?g|gif)$/i;
/** The first bytes of a PDF file, an RTF file or a mailbox in mbox format. */
const otherStarts = /^(?:%PDF-|(?:\xef\xbb\xbf)?\s*\{\\rtf|From \S+ [^\n]*\d\d:\d\d)/;
const byteOrderMark = /^(?:\xff\xfe|\xfe\xff)/;

/** Mail servers store messages without an extension, and Word saves web pages in the same format. */
export function isMail(extension: string, head: string): boolean {
  return (
    /^[\w-]+: /.test(head) &&
    /^(MIME-Version|Received|Return-Path): /im.test(head) &&
    !/^(md|ya?ml)$/.test(extension)
  );
}

/** Without the file's `start`, only its name is judged. */
export function isPlainText(file: string, start?: Buffer): boolean {
  const head = start?.toString('latin1') ?? '';
  if (head.includes('\0') && !byteOrderMark.test(head)) return false;
  return !otherFormats.test(file) && !otherStarts.test(head) && !isMail(file.replace(/.*\./, ''), head);
}
