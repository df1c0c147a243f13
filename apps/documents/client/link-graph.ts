/** The graph between the names in an owner's documents and the files that mention them. */
import * as z from 'zod';

export const linkedFilesMax = 12;

export const linkGraphSchema = z
  .array(
    z.object({
      name: z.string().max(100),
      /** The files that mention the name. `files` lists those with the most mentions. */
      fileCount: z.int().min(1),
      files: z.array(z.object({ file: z.string().max(4_096), mentions: z.int().min(1) })).max(linkedFilesMax),
    }),
  )
  .max(50);
export type LinkGraph = z.infer<typeof linkGraphSchema>;
