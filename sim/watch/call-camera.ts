/** Adds a run's LLM calls to its film, up to a limit of size. */
import type { TranscriptCall } from '../llm/index.ts';
import { type FilmCall, type FilmPart, filmStepMs } from './film.ts';

/** Returns a function that shows the calls which have been added to the transcript since it was last called. */
export function createCallCamera(bytesMax: number, show: (part: FilmPart) => void) {
  let seenCount = 0;
  let bytes = 0;
  return (transcript: readonly TranscriptCall[]): void => {
    const added = transcript.slice(seenCount);
    seenCount = transcript.length;
    const calls: FilmCall[] = [];
    for (const { agent, step, atMs = step! * filmStepMs, tokens, system, history, prompt, reply } of added) {
      if (bytes > bytesMax) break;
      calls.push({ agent, step, atMs, tokens, system, history, prompt, reply });
      bytes += JSON.stringify(calls.at(-1)).length;
    }
    if (added.length > 0) show({ type: 'calls', calls, omittedCount: added.length - calls.length });
  };
}
