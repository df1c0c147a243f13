/** Moves through time: play, pause, backwards, slower and faster, by steps, or to any moment. */
import { h } from 'preact';
import { useLayoutEffect, useState } from 'preact/hooks';

const speeds = [0.01, 0.1, 0.25, 1, 4, 10, 100, 1_000];

/**
 * The playback state of a timeline.
 * @param knownMs the end of the data that is available
 * @param isGrowing if true, playback waits at `knownMs` for more data
 */
export function usePlayer(knownMs: number, isGrowing: boolean, isPlaying = true) {
  const [atMs, setAtMs] = useState(0);
  const [speed, setSpeed] = useState(1);
  const [wanted, setWanted] = useState<-1 | 0 | 1>(isPlaying ? 1 : 0);
  const within = (ms: number) => Math.max(0, Math.min(knownMs, ms));
  const isAtEnd = !isGrowing && atMs >= knownMs;
  const hasPlayedToEnd = wanted > 0 && isAtEnd;
  const hasRewoundToStart = wanted < 0 && atMs === 0;
  const isAtLimit = hasPlayedToEnd || hasRewoundToStart;
  const direction = isAtLimit ? 0 : wanted;
  useLayoutEffect(() => {
    if (direction === 0) return undefined;
    let lastMs = performance.now();
    let request = requestAnimationFrame(function advance() {
      const passedMs = performance.now() - lastMs;
      lastMs += passedMs;
      setAtMs((before) => within(before + direction * speed * passedMs));
      request = requestAnimationFrame(advance);
    });
    return () => cancelAnimationFrame(request);
  }, [direction, speed, knownMs]);
  return {
    atMs,
    speed,
    direction,
    setSpeed,
    /** Play that way, or pause when it does already. */
    toggle(way: -1 | 1): void {
      if (way > 0 && isAtEnd) setAtMs(0);
      setWanted(direction === way ? 0 : way);
    },
    seek(ms: number): void {
      setWanted(0);
      setAtMs(within(ms));
    },
  };
}

interface TimeBarProps {
  readonly player: ReturnType<typeof usePlayer>;
  readonly lengthMs: number;
  /** The times of the events before and after the selected moment. */
  readonly previousMs: number;
  readonly nextMs: number;
  /** If set, the time is shown in steps of this length, and the buttons move by frames. */
  readonly stepMs?: number;
}

export function TimeBar({ player, lengthMs, previousMs, nextMs, stepMs }: TimeBarProps) {
  const { atMs, direction, speed } = player;
  const button = (words: string, onClick: () => void) => h('button', { type: 'button', onClick }, words);
  const numberOf = ({ currentTarget }: Event) => Number((currentTarget as HTMLInputElement).value);
  return h(
    'div',
    { class: 'time-bar' },
    button(direction > 0 ? 'Pause' : 'Play', () => player.toggle(1)),
    button(direction < 0 ? 'Pause' : 'Backwards', () => player.toggle(-1)),
    button(stepMs ? 'Previous frame' : 'Previous event', () => player.seek(previousMs)),
    button(stepMs ? 'Next frame' : 'Next event', () => player.seek(nextMs)),
    h(
      'select',
      { 'aria-label': 'Speed', value: speed, onChange: (event: Event) => player.setSpeed(numberOf(event)) },
      speeds.map((value) => h('option', { value }, `${value} ×`)),
    ),
    h('input', {
      type: 'range',
      'aria-label': 'Time',
      max: lengthMs,
      value: atMs,
      onInput: (event: Event) => player.seek(numberOf(event)),
    }),
    h(
      'time',
      null,
      stepMs
        ? `step ${Math.floor(atMs / stepMs)} of ${lengthMs / stepMs}`
        : `${(atMs / 1_000).toFixed(2)} of ${(lengthMs / 1_000).toFixed(1)} s`,
    ),
  );
}
