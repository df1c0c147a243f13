/** Quoting for standard SQL, which has no other escapes. */

export const quoteText = (text: string) => `'${text.replaceAll("'", "''")}'`;

export const quoteName = (name: string) => `"${name.replaceAll('"', '""')}"`;
