can: Runs the web shop
instructions: |
  - Checkout times out for large baskets, and reads its prices from the host Kestrel.
  - The spring sale begins on 3 April.
model: auto
