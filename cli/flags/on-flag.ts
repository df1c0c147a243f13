/** The selector of machines, for `ask`, `query` and `search`. */
export const onFlag = [
  '--on <machines>',
  'ask only these machines. Give names, patterns, labels or a cluster, such as "web*", "db[01-03]" or role=db. "," unites, "&" intersects and "!" excludes',
] as const;
