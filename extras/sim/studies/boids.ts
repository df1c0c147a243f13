// Boids (Reynolds 1987), with the rules and defaults of Mesa's example. A bird steers towards the birds that it sees, away
// from those that are too close, and in their direction.
import type { StepAgent } from 'ampmesh/client';

export const settings = { vision: 10, separation: 2, cohere: 0.03, separate: 0.015, match: 0.05 };

interface Boid extends StepAgent<Boid> {
  /** The direction of flight, of length 1. */
  vx: number;
  vy: number;
}

export default function makeBoid(_index: number, _count: number, given: typeof settings): Boid {
  const { vision, separation, cohere, separate, match } = given;
  return {
    vx: 0,
    vy: 0,
    start({ random }) {
      const angle = 2 * Math.PI * random();
      this.vx = Math.cos(angle);
      this.vy = Math.sin(angle);
    },
    step({ nearby, moveBy, measure }) {
      const others = nearby(vision);
      let x = this.vx;
      let y = this.vy;
      let alignment = 0;
      for (const { agent, dx, dy } of others) {
        const pull = dx * dx + dy * dy < separation * separation ? cohere - separate : cohere;
        x += (pull * dx + match * agent.vx) / others.length;
        y += (pull * dy + match * agent.vy) / others.length;
        alignment += (this.vx * agent.vx + this.vy * agent.vy) / others.length;
      }
      const length = Math.sqrt(x * x + y * y);
      this.vx = x / length;
      this.vy = y / length;
      moveBy(this.vx, this.vy);
      measure('alignment', alignment);
    },
  };
}
