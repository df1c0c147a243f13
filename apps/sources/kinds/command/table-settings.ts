/** How a part declares that its command prints a table. */
import * as z from 'zod';
import { codeColumnTypes } from '../../../../protocol/sources/index.ts';

export const columnsMax = 256;

const typeNames = Object.keys(codeColumnTypes) as (keyof typeof codeColumnTypes)[];
/** JavaScript would move a key of digits to the front. */
const columnName = z.string().max(64).regex(/\D/);
const columns = z.record(columnName, z.enum(typeNames)).refine(
  (all) => {
    const names = Object.keys(all).map((name) => name.toLowerCase());
    return (
      names.some((name) => name !== '_') && names.length <= columnsMax && new Set(names).size === names.length
    );
  },
  { error: `needs 1 to ${columnsMax} different names` },
);

const common = {
  /** @default the part's name, with `_` for other signs */
  name: z
    .string()
    .regex(/^[A-Za-z_]\w{0,63}$/, 'must be letters, digits and "_"')
    .optional(),
  /** The output also stays in `lines`, and is compared over time. */
  keepLines: z.boolean().optional(),
};
const delimited = { skipLines: z.int().min(0).optional(), separator: z.string().min(1).max(8).optional() };

export const tableSettingsSchema = z.discriminatedUnion('format', [
  z.strictObject({
    ...common,
    format: z.literal('json'),
    columns: columns.optional(),
    /** The keys that lead to the rows, joined by dots. */
    path: z.string().min(1).optional(),
  }),
  z.strictObject({ ...common, ...delimited, format: z.literal('csv'), columns: columns.optional() }),
  z.strictObject({ ...common, ...delimited, format: z.literal('columns'), columns }),
  z.strictObject({ ...common, format: z.literal('prometheus') }),
]);

export type TableSettings = z.infer<typeof tableSettingsSchema>;
export type DeclaredColumns = z.infer<typeof columns>;

export const nameTable = (part: string, { name }: TableSettings) =>
  name ?? part.replaceAll(/[^\p{L}\d]+/gu, '_');
