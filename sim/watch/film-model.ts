/**
 * Wraps a model so that its run emits animation frames: live for `peers`, and afterwards from the event log for
 * other models.
 */
import type { Did } from '../../protocol/brand.ts';
import { findFault, type PeersScenario, peersModel, runInMode, runLight, runPeers } from '../peers/index.ts';
import type { RunEvent, RunResult, ScenarioModel } from '../scenario/model.ts';
import { createCallCamera } from './call-camera.ts';
import type { FilmEvent, FilmPart } from './film.ts';
import { PeersCamera } from './peers-camera.ts';
import { type FilmSize, StepCamera } from './step-camera.ts';

type Show = (part: FilmPart) => void;

const frameCount = 200;

/** A size that a browser loads quickly. */
const watchSize: FilmSize = { framesMax: 1_000, bytesMax: 30_000_000 };

/** @param size applies to stepped models */
export function filmModel(model: ScenarioModel, show: Show, size = watchSize): ScenarioModel {
  if (model !== peersModel) return { ...model, run: (...given) => showEvents(model.run(...given), show) };
  return {
    ...model,
    run(settings, seed, program) {
      const scenario = settings as PeersScenario;
      let camera: PeersCamera | StepCamera | undefined;
      const showCalls = createCallCamera(size.bytesMax, show);
      const finish = (result: RunResult): RunResult => {
        // The picture of a team shows its nodes, and not its members.
        if (scenario.agents === undefined) showCalls(result.calls ?? []);
        return result;
      };
      try {
        if (scenario.steps !== undefined) {
          const stepped = new StepCamera(scenario, size, show);
          camera = stepped;
          return runInMode(scenario, seed, program, {
            onStep: (state, isLast) => {
              showCalls(state.transcript);
              stepped.look(state, isLast);
            },
          });
        }
        if (scenario.mode === 'light') {
          return finish(
            runLight(scenario, seed, program!, {
              follow(mesh, own) {
                const { world, agents } = mesh;
                const { neighbours } = own.describeAgents();
                const view = {
                  nowMs: () => world.nowMs,
                  isUp: (at: number) => at < agents.length && world.isUp(at),
                  neighbours,
                };
                const light = new PeersCamera({ scenario, world: view, figures: own.figures, show });
                camera = light;
                const describe = (index: number) => ({ index, name: `a${index}`, did: world.dids[index] });
                mesh.onDelivery = (to, message) => {
                  if (message.from !== undefined) {
                    light.said(describe(world.indexOf(message.from as Did)), { ...message, to });
                  }
                  light.heard(describe(to.index), message);
                };
                return (atMs, isLast) => light.look(atMs, isLast);
              },
            }),
          );
        }
        return finish(
          runPeers(scenario, seed, {
            program,
            follow(world, figures) {
              const isUp = (at: number) => world.places[at]!.peer !== undefined;
              const view = {
                nowMs: () => world.nowMs,
                isUp,
                faultOf: (at: number) => findFault(world, at),
                neighbours: world.neighbours,
                figures: world.figures,
              };
              const full = new PeersCamera({ scenario, world: view, figures, show });
              camera = full;
              return full;
            },
          }).result,
        );
      } catch (error) {
        // Show the events that led to the error.
        camera?.showFrame();
        throw error;
      }
    },
  };
}

function showEvents(result: RunResult, show: Show): RunResult {
  const { topology, events = [] } = result;
  const names = topology?.nodes.map(({ name }) => name) ?? [];
  const sorted = events.toSorted((a, b) => a.atMs - b.atMs).map((event) => toFilmEvent(event, names));
  const frameMs = Math.max(1, Math.ceil((sorted.at(-1)?.atMs ?? 0) / frameCount));
  show({
    type: 'head',
    lengthMs: frameMs * frameCount,
    names,
    edges: topology?.edges.map(([a, b]) => [a, b] as const) ?? [],
    about:
      events.length === 0
        ? 'This model records no events, so there is nothing to play.'
        : `The ${events.length} events that the model recorded in this run.`,
  });
  const byFrame = Map.groupBy(sorted, ({ atMs }) => Math.ceil(atMs / frameMs));
  for (let i = 0, count = 0; i <= frameCount && events.length > 0; i++) {
    const own = byFrame.get(i) ?? [];
    count += own.length;
    show({
      type: 'frame',
      atMs: i * frameMs,
      events: own,
      leftOutCount: 0,
      totals: { events: count },
      values: {},
      down: [],
    });
  }
  return result;
}

function toFilmEvent({ atMs, what, ...facts }: RunEvent, names: readonly string[]): FilmEvent {
  const placeOf = (name: unknown) => (names.includes(String(name)) ? names.indexOf(String(name)) : undefined);
  const words = Object.entries(facts).map(([name, value]) => `${name} ${value}`);
  return {
    atMs,
    text: `${what}: ${words.join(', ')}`,
    from: placeOf(facts.from ?? facts.asker ?? facts.agent),
    to: placeOf(facts.to ?? facts.peer),
  };
}
