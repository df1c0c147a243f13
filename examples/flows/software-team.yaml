# Supervisor on two levels; then a review by somebody outside the team.
set: { feature: a login by link in an email }
steps:
  build:
    supervise: "Build {{feature}}"
    who: Manages projects
    team:
      design: Designs user interfaces
      backend:
        who: Leads backend engineers
        team: { coder: Programs in TypeScript, tester: Tests for bugs }
  audit: { review: build, by: Audits security, for: No secret may be stored in the clear. }
