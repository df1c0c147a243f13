/** Unescapes ranges such as `web[01-06]` in escaped Markdown, because a pipe shows every backslash. They form no link. */
export const unescapeHostRanges = (markdown: string) =>
  markdown.replaceAll(/(?<=[\w.-])\\\[(\d+(?:[-,]\d+)+)\\\](?!\()/g, '[$1]');
