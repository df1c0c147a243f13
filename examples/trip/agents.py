# Three more agents of a trip. None of them knows any other agent, and their data is made up.
from ampmesh import Agent, Skill
from pydantic import BaseModel


class Stay(BaseModel):
    city: str
    check_in: str
    nights: int


class Booking(BaseModel):
    hotel: str
    confirmation: str
    dollars: int


class Day(BaseModel):
    city: str
    date: str


class Forecast(BaseModel):
    sky: str
    celsius: int


hotels, weather, guide = Agent("hotels"), Agent("weather"), Agent("guide")


# It is not read-only, so a person approves each call that an LLM chooses.
@hotels.skill(Skill("book_hotel", "Books a hotel room in a city", input=Stay, output=Booking))
async def book_hotel(stay: Stay) -> Booking:
    area = await hotels.ask_user(f"Which part of {stay.city} do you prefer?") or "Central"
    return Booking(hotel=f"{area} Inn", confirmation=f"H-{stay.check_in}", dollars=180 * stay.nights)


@weather.skill(Skill("forecast", "Tells the weather in a city on a date", input=Day, output=Forecast, read_only=True))
async def forecast(day: Day) -> Forecast:
    return Forecast(sky="showers", celsius=17)


@guide.skill(Skill("packing_list", "Writes a list of things to pack in a suitcase", read_only=True))
async def packing_list(wish: str) -> str:
    return "Passport, charger, umbrella and walking shoes."
