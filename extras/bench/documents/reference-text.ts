/** The text of documents according to programs that share no code with our readers. */
import { execFile } from 'node:child_process';
import { copyFile, mkdtemp, readdir, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { extname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';

const run = async (program: string, ...args: string[]) =>
  (await promisify(execFile)(program, args, { maxBuffer: 2 ** 28, timeout: 20 * 60_000 })).stdout;

/** Prints the visible text of a web page, an e-book or an e-mail, or copies a .docx file without its tracked deletions. */
const python = String.raw`
import email, email.policy, html.parser, re, sys, zipfile
def show(markup: str) -> None:
    class Parser(html.parser.HTMLParser):
        skipped = 0
        def handle_starttag(self, tag, attributes): self.edge(tag, 1)
        def handle_endtag(self, tag): self.edge(tag, -1)
        def edge(self, tag: str, step: int) -> None:
            if tag in ('script', 'style', 'template', 'title', 'select'): self.skipped += step
            if tag not in ('a', 'b', 'i', 'u', 'em', 'strong', 'span', 'font', 'abbr', 'code'): print()
        def handle_data(self, data):
            if self.skipped <= 0: print(data, end='')
    Parser().feed(markup + '<p>')
path = sys.argv[1]
if path.endswith('.docx'):
    with zipfile.ZipFile(path) as given, zipfile.ZipFile(sys.argv[2], 'w') as copy:
        for name in given.namelist():
            copy.writestr(name, re.sub(rb'(?s)<w:(del|moveFrom) [^>]*(?<!/)>.*?</w:\1>', b'', given.read(name)))
elif path.endswith('.epub'):
    book = zipfile.ZipFile(path)
    package = next(book.read(name).decode() for name in book.namelist() if name.endswith('.opf'))
    for key in re.findall(r'idref="([^"]+)"', package):
        href = re.search(r'href="([^"]+)"', re.search(r'<[^<]*\sid="%s"[^>]*>' % re.escape(key), package)[0])[1]
        show(next(book.read(name).decode() for name in book.namelist() if name.endswith(href)))
elif path.endswith('.eml'):
    data = open(path, 'rb').read()
    if 0 in data[:8]: data = data.decode('utf-16').encode()
    mail = email.message_from_bytes(data, policy=email.policy.default)
    body = mail.get_body(('html', 'plain'))
    print(mail['subject'] or '')
    if body is not None: (show if body.get_content_subtype() == 'html' else print)(body.get_content())
else: show(open(path, encoding='utf-8', errors='replace').read())
`;

/** Every sheet as CSV. */
const sheetFilter = 'csv:Text - txt - csv (StarCalc):9,34,76,1,,0,false,true,false,false,false,-1';

/** A file `NAME.expected.txt` beside a document takes precedence. A document without a reference is missing from the result. */
export async function readReferences(paths: readonly string[]): Promise<Map<string, string>> {
  const texts = new Map<string, string>();
  const folder = await mkdtemp(join(tmpdir(), 'ampmesh-reading-'));
  const attempt = (path: string, text: Promise<string>) =>
    text.then(
      (found) => texts.set(path, found),
      () => undefined,
    );
  try {
    for (const path of paths) {
      if (await attempt(path, readFile(`${path}.expected.txt`, 'utf8'))) continue;
      if (/\.pdf$/i.test(path)) await attempt(path, run('pdftotext', '-q', path, '-'));
      else if (/\.(html?|epub|eml)$/.test(path))
        await attempt(path, run('python3', '-X', 'utf8', '-c', python, path));
    }
    for (const [pattern, filter] of [
      [/\.(docx?|pptx?|rtf|od[tp])$/i, 'pdf'],
      [/\.(xlsx?|ods)$/i, sheetFilter],
    ] as const) {
      const copies = paths.flatMap((path, at) =>
        pattern.test(path) && !texts.has(path)
          ? [{ path, at, copy: join(folder, `${at}${extname(path)}`) }]
          : [],
      );
      if (copies.length === 0) continue;
      for (const { path, copy } of copies)
        await (path.endsWith('.docx')
          ? run('python3', '-c', python, path, copy).catch(() => copyFile(path, copy))
          : copyFile(path, copy));
      const profile = `-env:UserInstallation=${pathToFileURL(join(folder, 'profile'))}`;
      await run(
        'soffice',
        profile,
        '--headless',
        '--convert-to',
        filter,
        '--outdir',
        folder,
        ...copies.map(({ copy }) => copy),
      );
      const written = await readdir(folder);
      for (const { path, at } of copies) {
        const sheets = written
          .filter((name) => name.startsWith(`${at}-`))
          .map((name) => readFile(join(folder, name), 'utf8'));
        if (filter === 'pdf')
          await attempt(path, run('pdftotext', '-q', join(folder, `${at}.pdf`), '-').then(removeScales));
        else if (sheets.length > 0) texts.set(path, (await Promise.all(sheets)).join('\n'));
      }
    }
    return texts;
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

/** LibreOffice draws the scales of a chart, which are not in the file: lines of numbers that fall in equal steps to 0. */
function removeScales(text: string): string {
  return text.replaceAll(/(?:^[\d.]+\n+){3,}0$/gm, (run) => {
    const numbers = run.split(/\n+/).map(Number).reverse();
    const count = [...numbers, Number.NaN].findIndex(
      (number, at) => !(Math.abs(number - at * numbers[1]!) < 1e-9),
    );
    return count > 3 ? run.split(/\n+/).slice(0, -count).join('\n') : run;
  });
}
