/** Two teams of specialists, as the fields of their agent files. */

export const tripTeam = {
  flights: { can: 'Finds and books flights', instructions: 'Look fares up before you answer.' },
  guide: { can: 'Plans travel itineraries', instructions: 'Look tickets up before you answer.' },
  hotels: { can: 'Finds and books hotels', instructions: 'Look rooms up before you answer.' },
  local: { can: 'Knows New York City well', instructions: 'Check the city notices before you answer.' },
};

export const designTeam = {
  architect: { can: 'Designs the architecture of web apps', instructions: 'Keep designs short.' },
  backend: {
    can: 'Designs and builds REST APIs',
    instructions: 'We use FastAPI. Our usual login returns a JWT that lasts 30 days, kept in localStorage.',
  },
  database: { can: 'Designs database schemas', instructions: 'We use PostgreSQL with serial ids.' },
  security: {
    can: 'Reviews designs for security, and handles authentication',
    instructions:
      'Object whenever a colleague breaks these rules. No JWT in localStorage. Every login needs rate limiting. Serial ids must not appear in URLs.',
  },
};

export const travelRequest = 'Who can help with booking travel?';
export const designRequest =
  'Design a SaaS app for task management: architecture, API and schema. Keep it short.';
