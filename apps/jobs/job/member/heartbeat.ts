/**
 * Heartbeats for long work. The agent regularly posts an expiring intention that names its work, so that the team waits
 * for a slow agent but not for a dead one.
 */

export interface HeartbeatComponents {
  /** Announces that the agent is working on these items for the next `forMs`. */
  readonly announce: (about: readonly string[], forMs: number) => Promise<void>;
  readonly onProblem: (error: unknown) => void;
}

export interface Heartbeat {
  /**
   * Starts heartbeats, and returns a function to call once the result is posted. `about` names the current work at each
   * heartbeat. Work that ends within `quietMs` sends none.
   */
  begin(about: () => readonly string[], quietMs?: number): () => void;
  stop(): void;
}

/** Validity of a heartbeat, ms. It is renewed at half time, so a dead agent is noticed within seconds. */
const signMs = 10_000;
/** Work that finishes sooner than this needs no heartbeat, ms. */
const quietMsDefault = 3_000;
const aboutMax = 64;

export function createHeartbeat({ announce, onProblem }: HeartbeatComponents): Heartbeat {
  /** Running work: what each item covers, and from when heartbeats report it (Unix ms). */
  const works = new Map<symbol, { readonly about: () => readonly string[]; readonly tellAtMs: number }>();
  let timer: ReturnType<typeof setTimeout> | undefined;
  /** The expiry and the items of the last heartbeat. */
  let lastHeartbeat = { untilMs: 0, about: new Set<string>() };

  function schedule(): void {
    clearTimeout(timer);
    const dues = [...works.values()].map(({ about, tellAtMs }) =>
      about().every((topic) => lastHeartbeat.about.has(topic))
        ? Math.max(tellAtMs, lastHeartbeat.untilMs - signMs / 2)
        : tellAtMs,
    );
    if (dues.length > 0) timer = setTimeout(sendHeartbeat, Math.max(0, Math.min(...dues) - Date.now()));
  }

  function sendHeartbeat(): void {
    const nowMs = Date.now();
    const due = [...works.values()].filter((work) => work.tellAtMs <= nowMs).flatMap((work) => work.about());
    const about = [...new Set(due)].slice(0, aboutMax);
    lastHeartbeat = { untilMs: nowMs + signMs, about: new Set(due) };
    if (about.length > 0) announce(about, signMs).catch(onProblem);
    schedule();
  }

  /** Withdraws the heartbeats of finished work, so that other members need not wait for them to expire. */
  function takeBack(): void {
    if (lastHeartbeat.untilMs <= Date.now()) return;
    const going = new Set([...works.values()].flatMap((work) => work.about()));
    const over = [...lastHeartbeat.about].filter((topic) => !going.has(topic));
    for (const topic of over) lastHeartbeat.about.delete(topic);
    if (over.length > 0) announce(over.slice(0, aboutMax), 0).catch(onProblem);
  }

  return {
    begin(about, quietMs = quietMsDefault) {
      const work = Symbol();
      works.set(work, { about, tellAtMs: Date.now() + quietMs });
      schedule();
      return () => {
        works.delete(work);
        takeBack();
        schedule();
      };
    },
    stop() {
      clearTimeout(timer);
      works.clear();
    },
  };
}
