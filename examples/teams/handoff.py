# A receptionist hands each request to the agent that can solve it.
from ampmesh import Agent, Skill

assist: Skill[str, str] = Skill("help", "Answers a customer")
refund: Skill[str, str] = Skill("refund", "Refunds an order")

billing = Agent("billing")
reception = Agent("reception")
customer = Agent("customer")


@billing.skill(refund)
def refund_order(request: str) -> str:
    return f'Billing has refunded "{request}"'


@reception.skill(assist)
async def answer(request: str) -> str:
    if request.startswith("order"):
        return await reception.call(refund, request)
    return "We open at nine"


@customer.on_start
async def ask() -> None:
    print(await customer.call(assist, "opening hours"))
    print(await customer.call(assist, "order 17", timeout=10))
