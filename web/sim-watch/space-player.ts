/** Plays the film of a stepped model: its space with agents and fields, and the curves of its metrics. */
import { h } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { showNumber } from '../../analysis/chart.ts';
import { type FilmHead, filmStepMs } from '../../sim/watch/film.ts';
import { CurveView, TimeBar, usePlayer } from '../widgets/index.ts';
import { CallList } from './call-list.ts';
import { Choice } from './choice.ts';
import { agentColours, colourOfKind, drawSpace, fieldColours, findClicked } from './draw-space.ts';
import type { Film } from './read-film.ts';

/** The pixels of the picture's longer side, and the fewest of the shorter one. */
const sideMax = 900;
const sideMin = 30;

export function SpacePlayer({ film, head }: { readonly film: Film; readonly head: FilmHead }) {
  const { frames, knownMs, end } = film;
  const space = head.space!;
  // A recording in a report waits for the reader.
  const player = usePlayer(knownMs, end === undefined, frameElement === null);
  const [picked, pick] = useState(0);
  const [hidden, setHidden] = useState<readonly number[]>([]);
  const canvas = useRef<HTMLCanvasElement>(null);
  const at = frames.findLastIndex((frame) => frame.atMs <= player.atMs);
  const { atMs = 0, positions = '', kinds, hiddenCount, indices } = frames[at] ?? {};
  const [chosen, choose] = useState<number | undefined>(undefined);
  const placeOf = (agent = -1) => indices?.indexOf(agent) ?? agent;
  const callers = [...film.calls.keys()].sort((a, b) => a - b);
  const metrics = [...(head.kinds ? ['kind'] : []), ...film.ranges.keys()];
  const isByKind = head.kinds !== undefined && picked === 0;
  const metric = metrics[picked] ?? '';
  const fields = Object.keys(frames[0]?.fields ?? {}).map((name, layer) => ({
    name,
    field: frames.findLast((frame) => frame.atMs <= atMs && Object.hasOwn(frame.fields!, name))!.fields![
      name
    ]!,
    colour: fieldColours[layer % fieldColours.length]!,
  }));
  const agentLayer = fields.length;
  useLayoutEffect(() => {
    drawSpace(canvas.current!, {
      space,
      fields: fields.filter((_, layer) => !hidden.includes(layer)),
      positions: hidden.includes(agentLayer) ? '' : positions,
      shades: film.sharesAt(metric, atMs),
      kinds: isByKind ? kinds : undefined,
      edges: frames[0]?.edges?.map(([from, to]) => [placeOf(from), placeOf(to)] as const) ?? [],
      chosen: placeOf(chosen),
    });
  }, [film, at, metric, hidden, chosen]);

  const toggle = (layer: number, ...label: unknown[]) => {
    const checked = !hidden.includes(layer);
    const onChange = () =>
      setHidden(checked ? [...hidden, layer] : hidden.filter((other) => other !== layer));
    return h('label', null, h('input', { type: 'checkbox', checked, onChange }), label);
  };
  const range = film.ranges.get(metric);
  const scale = sideMax / Math.max(space.width, space.height);
  const width = Math.max(sideMin, Math.round(space.width * scale));
  const height = Math.max(sideMin, Math.round(space.height * scale));
  const picture = h('canvas', {
    ref: canvas,
    class: 'space',
    width,
    height,
    style: { width: `${(36 * width!) / height!}rem` },
    role: 'img',
    onClick(event: MouseEvent) {
      const place = findClicked(event, space, positions);
      if (place >= 0 && callers.length > 0) choose(indices?.[place] ?? place);
    },
    'aria-label': `The space at step ${atMs / filmStepMs}`,
  });
  const legend = h(
    'p',
    { class: 'legend' },
    fields.map(({ name, field, colour }, layer) =>
      toggle(
        layer,
        h('span', { class: 'swatch', style: { background: colour } }),
        `${name} `,
        h('small', null, `up to ${showNumber(field.max)}`),
      ),
    ),
    toggle(agentLayer, ' agents'),
  );
  const gradient = { background: `linear-gradient(to right in oklab, ${agentColours.join(', ')})` };
  const key = isByKind
    ? head.kinds!.map((name, kind) => [
        ' ',
        h('span', { class: 'swatch', style: { background: colourOfKind(kind) } }),
        name,
      ])
    : range && [
        range.low < range.high && ` ${showNumber(range.low)}`,
        h('span', {
          class: 'shades',
          style: range.low < range.high ? gradient : { background: agentColours[1] },
        }),
        `${showNumber(range.high)}; grey: no value yet`,
      ];
  const colours =
    key &&
    h('p', null, h(Choice, { label: 'Colour of agents', options: metrics, at: picked, onPick: pick }), key);
  const lengthMs = Math.max(filmStepMs, end === undefined ? head.lengthMs : knownMs);
  const curves = [...film.curves].map(([name, points]) =>
    h(CurveView, { name, points, lengthMs, atMs, format: showNumber }),
  );
  const skipped =
    frames.length <= knownMs / filmStepMs &&
    ` ${frames.length} frames cover the ${knownMs / filmStepMs} steps.`;
  return h(
    'div',
    null,
    h(TimeBar, {
      player,
      lengthMs,
      previousMs: frames[at - 1]?.atMs ?? 0,
      nextMs: frames[at + 1]?.atMs ?? knownMs,
      stepMs: filmStepMs,
    }),
    h(
      'div',
      { class: 'columns' },
      h('section', null, picture),
      h(
        'section',
        null,
        legend,
        colours,
        h('div', { class: 'curves', style: { maxHeight: 'none' } }, curves),
        callers.length > 0 &&
          h(Choice, {
            label: 'Agent',
            options: ['none', ...callers.map((agent) => `a${agent}`)],
            at: callers.indexOf(chosen ?? -1) + 1,
            onPick: (place) => choose(callers[place - 1]),
          }),
        h(CallList, { film, agent: chosen, atMs }),
        h(
          'p',
          null,
          h(
            'small',
            null,
            head.about,
            skipped,
            hiddenCount && ` ${hiddenCount} agents of this step are not drawn.`,
          ),
        ),
      ),
    ),
  );
}
