/** How much of the machine this process takes for indexing. The service lowers it, because nobody waits for it there. */
export const indexing = {
  /** The most processes that embed a backlog of passages. */
  processesMax: 8,
  /** Files are read at low priority. */
  isLowPriority: false,
};
