can: Knows the cables of the data centre
instructions: |
  - R4 is cabled to the switch sw-7.
  - The lobby is cabled with fibre.
model: auto
