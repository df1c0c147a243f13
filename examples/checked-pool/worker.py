"""One LLM as a bidder. Usage: python worker.py NAME URL MODEL PRICE"""

import json
import sys
from urllib.request import Request, urlopen

from ampmesh import Agent, Bill, TimedBid
from sentences import write

name, url, model, price = sys.argv[1:]
worker = Agent(name, at_once=1)
worker.on_bid(lambda _: TimedBid(0.9, price=float(price)))


def ask_model(words: str, bill: Bill) -> str:
    """Calls a server with OpenAI's API, such as Ollama."""
    messages = [
        {"role": "user", "content": "Write one short sentence with these three words: man, hat, bus"},
        {"role": "assistant", "content": "A man left his hat on the bus."},
        {"role": "user", "content": f"Write one short sentence with these three words: {', '.join(words.split())}"},
    ]
    body = json.dumps({"model": model, "messages": messages, "max_tokens": 32, "temperature": 0.7})
    with urlopen(Request(f"{url}/chat/completions", body.encode(), {"Content-Type": "application/json"})) as response:
        reply = json.load(response)

    bill.spend(tokens=reply["usage"]["total_tokens"])
    return str(reply["choices"][0]["message"]["content"]).strip()


@worker.skill(write)
async def write_sentence(words: str) -> str:
    return await worker.think(lambda bill: ask_model(words, bill))


worker.run()
