can: Runs the switches and firewalls
instructions: |
  - On Tuesday, sw-7 got an MTU of 1400 instead of 9000.
  - The guest Wi-Fi has a new password.
model: auto
