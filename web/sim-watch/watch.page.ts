/**
 * The browser app of `ampmesh sim watch`. Its frames are embedded in the HTML, or fetched from the command during a
 * run.
 */
import { h, render } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import { showNumber } from '../../analysis/chart.ts';
import { type FilmHead, type FilmPart, filmStepMs } from '../../sim/watch/film.ts';
import { CurveView, EventList, layOutDots, MeshView, TimeBar, usePlayer } from '../widgets/index.ts';
import { CallList } from './call-list.ts';
import { Choice } from './choice.ts';
import { type Film, parseParts, readFilm } from './read-film.ts';
import { Sliders } from './sliders.ts';
import { SpacePlayer } from './space-player.ts';

/** A message is drawn for so long before it arrives, in ms of the viewer's time. */
const passMs = 250;
const passesMax = 300;
const askEveryMs = 300;

function Player({ film, head }: { readonly film: Film; readonly head: FilmHead }) {
  const player = usePlayer(film.knownMs, film.end === undefined);
  const { atMs } = player;
  const [chosen, choose] = useState<number | undefined>(undefined);
  const lengthMs = Math.max(film.end === undefined ? head.lengthMs : 1, film.knownMs);
  const [wantsMessages, showMessages] = useState(false);
  const all = useMemo(
    () => film.events.filter(({ from, to }) => chosen === undefined || from === chosen || to === chosen),
    [film, chosen],
  );
  const events = useMemo(
    () => (wantsMessages || !film.hasTimeline ? all : all.filter(({ isTimeline }) => isTimeline)),
    [all, wantsMessages],
  );
  const pastCount = events.findLastIndex((event) => event.atMs <= atMs) + 1;
  const previous = events.findLastIndex((event) => event.atMs < atMs);
  const due = all.findLastIndex((event) => event.atMs < atMs) + 1;
  const passes = all.slice(due, due + passesMax).flatMap(({ from, to, atMs: dueMs }) => {
    const share = 1 - (dueMs - atMs) / (passMs * Math.max(0.4, player.speed));
    return from === undefined || to === undefined || share < 0 ? [] : [{ from, to, share }];
  });
  const figures = [...film.ranges.keys()];
  const [picked, pick] = useState<number | undefined>(undefined);
  const coloured =
    picked ??
    Math.max(
      0,
      figures.findIndex((name) => name !== 'x' && name !== 'y'),
    );
  const figure = figures[coloured] ?? '';
  const range = film.ranges.get(figure);
  const describeValue = (name: string, agent: number) => {
    const value = film.valuesAt(name, atMs)[agent];
    return ` ${name} ${typeof value === 'number' ? showNumber(value) : '–'}`;
  };
  const picture = [
    h(MeshView, {
      dots: placeDots(film, head, figure, atMs),
      edges: head.edges,
      passes,
      chosen,
      onChoose: choose,
    }),
    range !== undefined &&
      h(
        'p',
        null,
        h(Choice, { label: 'Colour', options: figures, at: coloured, onPick: pick }),
        range.low === range.high
          ? ` blue: ${showNumber(range.high)}`
          : [` ${showNumber(range.low)}`, h('span', { class: 'shades' }), showNumber(range.high)],
        '; white: no value yet',
      ),
    h(
      'small',
      null,
      head.about,
      Object.keys(film.faultsAt(atMs)).length > 0 && ' A red ring marks a faulty machine.',
      film.leftOutCount > 0 && ` ${film.leftOutCount} events were omitted from busy frames.`,
    ),
  ];
  const curves = [...film.curves].map(([name, points]) =>
    h(CurveView, { name, points, lengthMs, atMs, format: showNumber }),
  );
  const details = [
    h('div', { class: 'curves' }, curves),
    h(
      'p',
      null,
      h(Choice, {
        label: 'Events of',
        options: ['all', ...(film.agentNames?.map((name, at) => `n${at} ${name}`) ?? head.names)],
        at: (chosen ?? -1) + 1,
        onPick: (at) => choose(at === 0 ? undefined : at - 1),
      }),
      film.hasTimeline &&
        h(
          'label',
          null,
          ' ',
          h('input', {
            type: 'checkbox',
            checked: wantsMessages,
            onChange: () => showMessages(!wantsMessages),
          }),
          ' Every message',
        ),
      chosen !== undefined && figures.map((name) => describeValue(name, chosen)).join(','),
    ),
    h(CallList, { film, agent: chosen, atMs }),
    h(EventList, { events: events.slice(0, pastCount) }),
  ];
  return h(
    'div',
    null,
    h(TimeBar, {
      player,
      lengthMs,
      previousMs: events[previous]?.atMs ?? 0,
      nextMs: events[pastCount]?.atMs ?? lengthMs,
    }),
    h('div', { class: 'columns' }, h('section', null, picture), h('section', null, details)),
  );
}

/** Agents that measure `x` and `y` stand there. */
function placeDots(film: Film, { names, columnCount }: FilmHead, figure: string, atMs: number) {
  const xs = film.sharesAt('x', atMs);
  const ys = film.sharesAt('y', atMs);
  const shades = film.sharesAt(figure, atMs);
  const down = film.downAt(atMs);
  const faults = film.faultsAt(atMs);
  return layOutDots(names.length, columnCount).map((spot, i) => {
    const x = xs[i];
    const y = ys[i];
    const at = x === undefined || y === undefined ? spot : { x, y: 1 - y };
    const label = film.agentNames?.[i];
    const name = label === undefined ? names[i]! : `n${i}`;
    return { ...at, name, label, fault: faults[i], shade: shades[i], isDown: down.includes(i) };
  });
}

function draw(parts: readonly FilmPart[]): void {
  const film = readFilm(parts);
  const { head, end, knownMs } = film;
  const known = head?.space
    ? `${knownMs / filmStepMs} steps`
    : `${(knownMs / 1_000).toFixed(1)} virtual seconds`;
  const words = end?.words ?? (head === undefined ? 'Starting.' : `Running: ${known} so far.`);
  const state = h('p', { id: 'state', class: end?.isFailed ? 'failed' : '' }, words);
  const isEmpty = end !== undefined && knownMs === 0 && !head?.space;
  const player = head && (isEmpty ? head.about : h(head.space ? SpacePlayer : Player, { film, head }));
  render([controls && h(Sliders, controls), state, player], document.querySelector('main')!);
}

async function fetchParts(from: number): Promise<FilmPart[]> {
  try {
    const response = await fetch(`film?from=${from}${controls ? `&run=${controls.run}` : ''}`);
    if (response.status !== 409) return parseParts(await response.text());
    location.reload();
    return [];
  } catch {
    return [{ type: 'end', isFailed: true, words: 'The command ended before the run did.' }];
  }
}

const parts = parseParts(document.querySelector('#film')!.textContent);
const controls = parts.find((part) => part.type === 'controls');
draw(parts);
// In a report, the page is a frame that takes the height of its content.
new ResizeObserver(() =>
  frameElement?.setAttribute('height', String(document.documentElement.offsetHeight + 1)),
).observe(document.body);
while (parts.at(-1)?.type !== 'end') {
  await new Promise((resolve) => setTimeout(resolve, askEveryMs));
  const added = await fetchParts(parts.length);
  parts.push(...added);
  if (added.length > 0) draw(parts);
}
