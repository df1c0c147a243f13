/** Invented credentials in every form and encoding. Each contains `marker`, so that a part of one is noticed too. */
import { hash } from 'node:crypto';

export const marker = 'zQ7x';

export function invent(seed: string | number, length: number): string {
  const groups = hash('sha512', String(seed)).match(/..../g)!;
  return groups
    .map((group) => marker + group)
    .join('')
    .slice(0, length);
}

export const forms: readonly ((seed: number) => string)[] = [
  (seed) => `password=${invent(seed, 12)}`,
  (seed) => `{"apiKey": "${invent(seed, 20)}"}`,
  (seed) => `{"name":"smtp_password","value":"${invent(seed, 12)}"}`,
  (seed) => `<password>${invent(seed, 12)}</password>`,
  (seed) => `SIGNING_KEY = "${invent(seed, 20)}"`,
  (seed) => `session_id=${invent(seed, 24)}`,
  (seed) => `Authorization: Bearer ${invent(seed, 24)}`,
  (seed) => `Cookie: sid=${invent(seed, 24)}`,
  (seed) => `postgres://shop:${invent(seed, 12)}@db-2.internal/shop`,
  (seed) => `https://ann:${invent(seed, 12)}@git.example.org/shop`,
  (seed) => `sync --token ${invent(seed, 12)}`,
  (seed) => `mysql -u root -p${invent(seed, 12)}`,
  (seed) => `$2b$12$${invent(seed, 53)}`,
  (seed) => `glpat-${invent(seed, 20)}`,
  (seed) => `ampt_${invent(seed, 43)}`,
  (seed) => `eyJ${invent(seed, 20)}.eyJ${invent(seed, 20)}.${invent(seed, 40)}`,
];

const colour = (text: string) => `\x1b[36m${text.replace(marker, `\x1b[0m${marker}`)}`;
/** As Go's encoder writes it. */
export const docker = (text: string) =>
  JSON.stringify({ log: `${text}\n` }).replaceAll(
    /[<>&]/g,
    (sign) => `\\u00${sign.charCodeAt(0).toString(16)}`,
  );

export const encodings: readonly ((text: string) => string)[] = [
  (text) => text,
  colour,
  docker,
  (text) => docker(colour(text)),
  (text) => docker(JSON.stringify({ message: text })),
  (text) => `/login?next=${encodeURIComponent(` ${text}`)}`,
];

export const inventKeyLines = (seed: number) => [
  `-----BEGIN ${'PRIVATE'} KEY-----`,
  ...[64, 64, 24].map((length, line) => invent(`${seed} ${line}`, length)),
  `-----END ${'PRIVATE'} KEY-----`,
];
