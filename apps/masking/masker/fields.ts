/** Decides by its name whether a field holds a credential. Pairs in text and columns of tables share these rules. */

export interface MaskInit {
  /** Fields that the owner has declared harmless, as `name` or `table.column`. Keys of a known format stay masked. As in `.gitignore`, `!` negates: such a column is always masked. */
  readonly unmask?: readonly string[] | undefined;
}

/** `apiKey`, `API key` and `--api-key` all become `api_key`. */
export function normalizeField(name: string): string {
  const words = name.replaceAll(/(?<=[a-z\d])(?=[A-Z])/g, '_').toLowerCase();
  return words.match(/[\p{L}\d]+/gu)?.join('_') ?? '';
}

export function isUnmasked(field: string, { unmask = [] }: MaskInit): boolean {
  return unmask.some((rule) => !rule.startsWith('!') && normalizeField(rule) === normalizeField(field));
}

/** Whether the owner has chosen to mask this column. */
export function isMasked(column: string, { unmask = [] }: MaskInit): boolean {
  return unmask.some((rule) => rule.startsWith('!') && normalizeField(rule) === normalizeField(column));
}

/** Joins a share's settings `unmask` and `mask`, so that every reader and every cache key has both. */
export function toMaskInit({
  unmask,
  mask,
}: MaskInit & { readonly mask?: readonly string[] | undefined }): MaskInit {
  return { unmask: mask?.length ? [...(unmask ?? []), ...mask.map((column) => `!${column}`)] : unmask };
}

/** Established names of cursors, tokenizer symbols, database keys, filters and flags. */
const harmlessFields = [
  /(?:^|_)(?:page|next|continuation|pagination|cancellation|idempotency|per|first|pad|[be]os|unk|sep|cls|mask)_token$/,
  /(?:^|_)(?:partition|sort|primary|foreign|row|shard|cache|routing|object|idempotency|dedup|issue|project|public)_key$/,
  /(?:^|_)(?:low|high|band|boarding|first|second|single|multi|render|proxy)_pass$(?<!_proxy_pass)/,
  /^(?:has|is)_/,
];

export function isHarmlessField(field: string): boolean {
  const name = normalizeField(field);
  return harmlessFields.some((pattern) => pattern.test(name));
}

/** A variable, a template, a keyword of a schema, or a value that is masked already. */
export const placeholder =
  /^(?:\$[{(]|\$[A-Z_]+$|\{\{|<[^>]*>$|\[credential\]$|%s$|env:|[*.…-]+$|(?:null|nil|none|true|false|yes|no|undefined|required|optional|string)\W?$)/i;

export const isFraction = (value: string) => /^[$€£]?\d+[.,]\d+\W?$/.test(value);
