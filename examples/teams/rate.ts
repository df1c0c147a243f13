// Two agents forecast the weather. Only the next day shows who was right, so no check could tell.
import { defineAgent, defineSkill } from 'ampmesh';

const forecast = defineSkill({ name: 'forecast', description: 'Forecasts the weather', readOnly: true });

const forecaster = (name: string, confidence: number, weather: string) =>
  defineAgent({ name, skills: [forecast.handle(() => weather)], onBid: () => confidence });

export const forecasters = [forecaster('boaster', 1, 'sun'), forecaster('expert', 0.5, 'rain')];

export const farmer = defineAgent({
  name: 'farmer',
  async onStart(self) {
    const winners = [];
    for (let day = 1; day <= 10; day++) {
      const team = await self.formCoalition({
        goal: 'Plan the day',
        parts: { sky: forecast.with('tomorrow') },
      });
      await self.rate(team, team.results.sky === 'rain');
      winners.push(team.workers.sky);
    }

    const usual = winners.filter((name) => name === 'expert').length > 5 ? 'expert' : 'boaster';
    self.log(`first hired the ${winners[0]}, and then mostly the ${usual}`);
  },
});
