/** Hides the facts of some questions among look-alikes: in notes, logs, a database and a repository. */
import { execFileSync } from 'node:child_process';
import { hash } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import type { Fact, Question } from './questions.ts';

const hosts = ['wren', 'otter', 'lynx', 'gannet', 'stoat', 'ibis'];
const people = ['Anna Moll', 'Ben Sayer', 'Cora Nash', 'Dirk Voss', 'Edda Lund'];
const teams = ['finance', 'marketing', 'purchasing', 'workshop', 'support'];
const chores = [
  'Ask about the CORS settings before October.',
  'Buy milk',
  'Try Docker on the Windows laptop.',
  'Read the notes of v1.9.0 on GitHub.',
  'Refund ord-57340, which was a present.',
  'Book the train to Berlin for Michael.',
];
const proseFolderCount = 4;

/** Returns the folders that it has written in `root`. */
export function writeWorld(root: string, questions: readonly Question[], prose: readonly string[] = []) {
  const facts = questions.flatMap((question) => question.facts);
  const writers = { notes: writeNotes, logs: writeLogs, inventory: writeDatabase, settings: writeCommits };
  const names = new Set(Object.keys(writers));
  for (const [name, writeFolder] of Object.entries(writers)) writeFolder(join(root, name), facts);

  for (const [at, text] of prose.entries()) {
    const name = `prose${at % proseFolderCount}`;
    write(join(root, name, `${at}.md`), text);
    names.add(name);
  }
  return [...names].map((name) => join(root, name));
}

function writeNotes(folder: string, facts: readonly Fact[]): void {
  const textsIn = (kind: 'note' | 'list') => facts.flatMap((fact) => (fact.in === kind ? fact.text : []));
  const tickets = ['Amberly', 'Bexwell', 'Dorrit'].map(
    (name, at) =>
      `${name} Ltd says that their new server was slow to start. The request id was req-${toUuid(`r${at}`)}.`,
  );
  for (const [at, text] of [...textsIn('note'), ...tickets].entries()) {
    write(join(folder, `note-${at}.md`), text);
  }
  for (const [at, text] of textsIn('list').entries()) {
    write(join(folder, `todo-${at}.md`), `# Todo\n- ${chores[at % 6]}\n- ${text}\n- ${chores[(at + 2) % 6]}`);
  }
}

function writeLogs(folder: string, facts: readonly Fact[]): void {
  const logs: Record<string, string[]> = {
    shop: repeat(
      1_000,
      (at) => `INFO ord-${57_000 + at} got its prices from 10.4.0.${17 + (at % 3)} in ${20 + (at % 37)} ms`,
    ),
    gateway: repeat(300, (at) => `INFO req-${toUuid(`r${at}`)} accepted as machine ${toUuid(`m${at}`)}`),
    worker: repeat(300, (at) => `INFO machine ${toUuid(`m${at}`)} ready after ${11 + (at % 9)} s`),
    system: repeat(300, (at) =>
      toRoutineLine(at % 2 ? `host=${hosts[(at >> 1) % 6]}` : `user=${toLogin(people[at % 5]!)}`),
    ),
  };
  for (const [at, { file, text }] of facts.filter((fact) => fact.in === 'log').entries()) {
    logs[file]!.splice(40 + 11 * at, 0, text);
    const [field] = /(?:host|user)=\w+/.exec(text) ?? [];
    if (field === undefined) continue;
    for (let count = 0; count < 12; count++) logs[file]!.splice(23 * count, 0, toRoutineLine(field));
  }

  const timeOf = (at: number) => new Date(Date.now() - 1_000 * (2_000 - at)).toISOString();
  for (const [name, lines] of Object.entries(logs)) {
    write(join(folder, `${name}.log`), lines.map((line, at) => `${timeOf(at)} ${line}`).join('\n'));
  }
}

function writeDatabase(folder: string, facts: readonly Fact[]): void {
  const tables = {
    hosts: {
      columns: 'name, address, switch, state',
      rows: hosts.map((name, at) => [name, `10.4.1.${18 + at}`, `sw-${2 + (at % 2)}`, 'active']),
    },
    people: {
      columns: 'login, name, team',
      rows: people.map((name, at) => [toLogin(name), name, teams[at]!]),
    },
    devices: {
      columns: 'id, kind, remark',
      rows: repeat(8, (at) =>
        at % 2 ? [`prn-${20 + at}`, 'printer', 'fine'] : [`term-${40 + at}`, 'card reader', 'fine'],
      ),
    },
    vendors: {
      columns: 'name, contract, trade',
      rows: [
        ['Colby Paper', 'ctr-2101', 'printing'],
        ['Shine Brothers', 'ctr-2144', 'cleaning'],
      ],
    },
  };

  mkdirSync(folder, { recursive: true });
  const db = new DatabaseSync(join(folder, 'company.sqlite'));
  for (const [name, { columns, rows }] of Object.entries(tables)) {
    db.exec(`CREATE TABLE ${name} (${columns})`);
    const planted = facts.flatMap((fact) => (fact.in === 'row' && fact.table === name ? [fact.row] : []));
    for (const row of [...rows, ...planted]) {
      db.prepare(`INSERT INTO ${name} VALUES (${row.map(() => '?')})`).run(...row);
    }
  }
  db.close();
}

function writeCommits(folder: string, facts: readonly Fact[]): void {
  const author = ['-c', 'user.name=Dana', '-c', 'user.email=dana@example.org'];
  const git = (...words: string[]) =>
    execFileSync('git', [...author, ...words], {
      cwd: folder,
      env: { PATH: process.env.PATH },
      stdio: 'pipe',
    });
  const first = { text: 'Name the ports of sw-2', file: 'ports.conf', body: 'names on' };

  mkdirSync(folder, { recursive: true });
  git('init');
  for (const { text, file, body } of [first, ...facts.filter((fact) => fact.in === 'commit')]) {
    write(join(folder, file), body);
    git('add', '.');
    git('commit', '-m', text);
  }
}

function write(path: string, text: string): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, `${text}\n`);
}

const repeat = <Item>(length: number, make: (at: number) => Item) =>
  Array.from({ length }, (_, at) => make(at));
const toUuid = (seed: string) => hash('md5', seed).replace(/(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');
const toLogin = (name: string) => name.replace(/(.)\w+ /, '$1').toLowerCase();
const toRoutineLine = (field: string) =>
  `INFO ${field} ${field.startsWith('host') ? 'unit=cron finished' : 'signed in'}`;
