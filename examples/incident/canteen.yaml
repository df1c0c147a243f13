can: Runs the canteen
instructions: |
  - Lunch is served from 11:30 to 14:00.
model: auto
