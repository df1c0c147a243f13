"""One process of `bench calls` on AutoGen Core's gRPC runtime: `host`, `worker` or `caller`, then the host's address."""

import asyncio
import json
import sys
import time
from dataclasses import dataclass

from autogen_core import AgentId, MessageContext, RoutedAgent, message_handler, try_get_known_serializers_for_type
from autogen_ext.runtimes.grpc import GrpcWorkerAgentRuntime, GrpcWorkerAgentRuntimeHost


@dataclass
class Input:
    id: int
    text: str


@dataclass
class Output:
    id: int
    words: int


class Counter(RoutedAgent):
    @message_handler
    async def count(self, message: Input, ctx: MessageContext) -> Output:
        return Output(message.id, len(message.text.split(" ")))


async def measure(runtime: GrpcWorkerAgentRuntime, count: int, concurrency: int) -> list[float]:
    ids, text = iter(range(count)), " ".join(["word"] * 40)
    times_ms: list[float] = []

    async def call_in_turn() -> None:
        for id in ids:
            started = time.perf_counter()
            reply = await runtime.send_message(Input(id, text), AgentId("counter", "default"))
            if reply != Output(id, 40):
                raise ValueError(f"A wrong reply: {reply}")
            times_ms.append(1000 * (time.perf_counter() - started))

    await asyncio.gather(*(call_in_turn() for _ in range(concurrency)))
    return times_ms


async def main(role: str, address: str) -> None:
    if role == "host":
        host = GrpcWorkerAgentRuntimeHost(address)
        host.start()
        await asyncio.sleep(0.5)
    else:
        runtime = GrpcWorkerAgentRuntime(address)
        await runtime.start()
        for kind in (Input, Output):
            runtime.add_message_serializer(try_get_known_serializers_for_type(kind))
        if role == "worker":
            await Counter.register(runtime, "counter", lambda: Counter("Counts the words of a text"))
    print("{}", flush=True)
    while line := await asyncio.to_thread(sys.stdin.readline):
        print(json.dumps({"timesMs": await measure(runtime, *json.loads(line))}), flush=True)


asyncio.run(main(*sys.argv[1:]))
