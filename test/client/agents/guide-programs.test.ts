/** Runs the TypeScript programs of the guides in virtual time. `guide-programs.system.test.ts` runs the others. */
import { test } from 'vitest';
import { listGuidePrograms } from './guide-programs.ts';
import { expectTypeScriptOutput } from './play-programs.ts';

test.for(listGuidePrograms('ts'))('$file prints what its guide shows', expectTypeScriptOutput);
