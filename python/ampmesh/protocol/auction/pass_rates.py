"""How often each bidder's results pass one requester's check. `protocol/auction/pass-rates.ts` states the rules."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace

from ..wire import Message
from .assign_parts import Bid

TALLIES_MAX = 256
PRIOR_COUNT = 4
FADING = 0.998
REPEAT_SHARE = 0.9
PATIENCE_STEP = 3
PRICE_SHARE_MIN = 1e-3


class PassRates:
    def __init__(self, stored: Iterable[Message] = ()) -> None:
        self._tallies: dict[tuple[str, bool], tuple[float, float]] = {
            (record["worker"], record["isRepeat"]): (record["passed"], record["count"]) for record in stored
        }
        """The passes and the verdicts, the least recently judged first."""

    def to_messages(self) -> list[Message]:
        return [
            {"worker": worker, "isRepeat": is_repeat, "passed": passed, "count": count}
            for (worker, is_repeat), (passed, count) in self._tallies.items()
        ]

    def note(self, worker: str, is_repeat: bool, has_passed: bool) -> None:
        self._tallies = {key: (passed * FADING, count * FADING) for key, (passed, count) in self._tallies.items()}

        passed, count = self._tallies.pop((worker, is_repeat), (0, 0))
        self._tallies[worker, is_repeat] = (passed + has_passed, count + 1)
        if len(self._tallies) > TALLIES_MAX:
            del self._tallies[next(iter(self._tallies))]

    def rate_of(self, worker: str, is_repeat: bool) -> float:
        passed, count = self._tallies.get((worker, is_repeat), (0, 0))
        prior = REPEAT_SHARE * self.rate_of(worker, False) if is_repeat else 1
        return (passed + PRIOR_COUNT * prior) / (count + PRIOR_COUNT)

    def weigh(
        self, bids: Sequence[Bid], names: Mapping[str, str], refused: Sequence[str], weighs_prices: bool
    ) -> list[Bid]:
        """Gives each bid its `pass_rate` and its `merit`. `refused` has the worker of each refused result."""
        has_refused = any(passed < count for passed, count in self._tallies.values())
        if not bids or not (has_refused or weighs_prices):
            return list(bids)

        dearest = max(bid.price or 0 for bid in bids) if weighs_prices else 0

        def price_share(bid: Bid) -> float:
            return 1 if dearest == 0 or bid.price is None else max(PRICE_SHARE_MIN, bid.price / dearest)

        rates = [self.rate_of(names[bid.bidder], names[bid.bidder] in refused) for bid in bids]
        worths = [rate / price_share(bid) for bid, rate in zip(bids, rates, strict=True)]
        best = max(worths)
        patience = 1 if weighs_prices else 1 + PATIENCE_STEP * len(refused)
        return [
            replace(bid, pass_rate=rate, merit=(worth / best) ** patience)
            for bid, rate, worth in zip(bids, rates, worths, strict=True)
        ]
