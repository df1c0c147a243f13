"""What a handler does with its place around streams and broadcasts."""

from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import AsyncExitStack, asynccontextmanager
from dataclasses import replace

from ..calls.limiter import freeing_place
from ..calls.outgoing import Request
from .scope import read_scope


@asynccontextmanager
async def lending_place(only_if_shared: bool = False) -> AsyncIterator[None]:
    """Like `freeing_place`, but only other skills get the place. So no more handlers of this skill begin."""
    scope = read_scope()
    if scope is None or scope.limiter is None or (only_if_shared and not scope.limiter.is_shared):
        yield
        return
    with scope.limiter.lending(scope):
        async with freeing_place():
            yield


@asynccontextmanager
async def freeing_place_for(request: Request) -> AsyncIterator[Request]:
    """Frees the place during a call. The request that it yields regains the place while its reader has an item."""
    async with AsyncExitStack() as stack:

        def holding(on_item: Callable[[object], Awaitable[object]]) -> Callable[[object], Awaitable[None]]:
            async def take(item: object) -> None:
                await stack.aclose()
                await on_item(item)
                await stack.enter_async_context(freeing_place())

            return take

        await stack.enter_async_context(freeing_place())
        yield request if request.on_item is None else replace(request, on_item=holding(request.on_item))
