# A shop asks a warehouse before it takes an order.
from ampmesh import Agent, Skill
from pydantic import BaseModel


class OutOfStock(Exception):
    pass


class Stock(BaseModel):
    left: int


class Order(BaseModel):
    part: str
    count: int


stock = Skill("stock", "Counts a part in the warehouse", output=Stock, read_only=True)
order = Skill("order", "Orders a part", input=Order, errors=[OutOfStock])

warehouse = Agent("warehouse")
shop = Agent("shop")
customer = Agent("customer")


@warehouse.skill(stock)
def count_part(part: str) -> Stock:
    return Stock(left=3 if part == "valve" else 0)


@shop.skill(order)
async def take_order(wanted: Order) -> str:
    found = await shop.call(stock, wanted.part)
    if found.left < wanted.count:
        raise OutOfStock(f"only {found.left} left")
    return f"Ordered {wanted.count} of {found.left}."


@customer.on_start
async def buy() -> None:
    for count in (2, 5):
        try:
            print(await customer.call(order, Order(part="valve", count=count)))
        except OutOfStock as error:
            print(f"Cannot order {count}: {error}")
