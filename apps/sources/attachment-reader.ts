/** Gives LLM agents the extraction, the full-text search and the table queries that shared folders use. */
import type { AttachmentReader } from '../documents/client/index.ts';
import { extractDocument } from '../documents/host/extract/extract-document.ts';
import { listOcrLanguages } from '../documents/host/extract/run-tool.ts';
import { PassageIndex } from '../documents/host/passage-index.ts';
import { searchPassages } from '../documents/host/search/search-passages.ts';
import { queryFile } from './sql/query-file.ts';

/** This reader searches by words: embedding a long file would take longer than the question is worth. */
export const attachmentReader: AttachmentReader = {
  extract: extractDocument,
  hasOcr: () => listOcrLanguages().length > 0,
  query: queryFile,
  async search(excerpts, query) {
    const index = new PassageIndex(':memory:');
    try {
      index.put('', '', { excerpts, unread: [] });
      return await searchPassages(index, query);
    } finally {
      index.close();
    }
  },
};
