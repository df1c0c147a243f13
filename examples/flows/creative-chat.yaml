# Group chat: whoever has most to say speaks, until all agree.
set: { product: a tea shop for night owls }
steps:
  talk:
    chat: "Find a name and a slogan for {{product}}"
    among: { poet: Invents slogans, artist: Draws logos, critic: Criticises ideas }
    speaker: hand
    until: agreement
    rounds: 4
    time: 10m
  brief: { ask: Write down what was agreed, who: Writes reports, after: talk }
