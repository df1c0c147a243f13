can: Keeps the list of racks and hosts
instructions: |
  - Kestrel and Wren stand in rack R4.
  - Heron and Plover stand in rack R1.
model: auto
