/** What the agent of each kind can do. */
export const skills = {
  YAML: 'Identifies garden birds by their song',
  Command: 'Bakes sourdough bread',
  'MCP assistant': 'Repairs bicycle brakes',
  Python: 'Translates legal contracts',
  A2A: 'Forecasts mountain weather',
  TypeScript: 'Tunes concert pianos',
} as const;
export type KindName = keyof typeof skills;
/** Every agent has this second capability, so that one vote finds them all. */
export const voterSkill = 'Reviews software releases';
