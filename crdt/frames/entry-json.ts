/** The JSON that an entry may hold. */

export type EntryJson =
  null | boolean | number | string | readonly EntryJson[] | { readonly [key: string]: EntryJson };
