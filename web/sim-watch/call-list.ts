/** Shows what one agent's LLM saw and said, newest call first. */
import { h } from 'preact';
import type { Film } from './read-film.ts';

const shownMax = 50;

export function CallList({ film, agent, atMs }: { film: Film; agent: number | undefined; atMs: number }) {
  if (film.calls.size === 0) return null;
  if (agent === undefined) return h('p', null, 'Click an agent to see its LLM calls.');
  const past = (film.calls.get(agent) ?? []).filter((call) => call.atMs <= atMs);
  const part = (role: string, text: string) =>
    text !== '' && h('p', { class: 'message' }, h('small', null, `${role} `), text);
  const items = past
    .slice(-shownMax)
    .reverse()
    .map(({ atMs: calledMs, step, tokens, system, history, prompt, reply }) =>
      h(
        'li',
        null,
        h(
          'small',
          null,
          `${step === undefined ? `${calledMs / 1_000} s` : `Step ${step}`}, ${tokens} tokens`,
        ),
        (system !== '' || history.length > 0) &&
          h(
            'details',
            null,
            h('summary', null, 'System prompt and history'),
            part('system', system),
            history.map(({ role, content }) => part(role, content)),
          ),
        part('saw', prompt),
        h('strong', null, part('said', reply || '(nothing)')),
      ),
    );
  const notes = [
    past.length > shownMax && ` The last ${shownMax} are shown.`,
    film.omittedCallCount > 0 &&
      ` The last ${film.omittedCallCount} calls of the run are only in calls.jsonl.`,
  ];
  return h(
    'div',
    null,
    h('p', null, `LLM calls of a${agent} so far: ${past.length}.`, notes),
    h('ol', { class: 'calls' }, items),
  );
}
