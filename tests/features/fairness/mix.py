"""Makes the contents of a queue from a seed. The payloads are those of tests/behaviour/clients.py."""

import dataclasses
import random

FOR_EVER = 10**9
STALL = "sleep 2"  # long enough for a rate to fill a reserve
QUICK = "echo"


@dataclasses.dataclass(frozen=True)
class Task:
    id: str
    payload: str
    group: str = ""
    key: str = ""


@dataclasses.dataclass(frozen=True)
class Rate:
    per_second: float
    burst: int = 0  # 0: the default

    @property
    def most_at_once(self) -> float:
        return self.burst or max(self.per_second / 10, 1) + 0.5


@dataclasses.dataclass
class Lane:
    """Tasks of one group, or without a group. The pollers are ahead of the others, and never end by themselves."""

    pollers: list[Task]
    ordinary: list[Task]


@dataclasses.dataclass
class Mix:
    lanes: list[Lane]
    series: list[list[Task]]  # the tasks of each key, oldest first. Only the last one ends by itself
    rate: Rate | None = None
    rate_per_group: Rate | None = None
    group_rates: dict[str, Rate] = dataclasses.field(default_factory=dict)  # 0 per second: exempt
    customers: list[Task] = dataclasses.field(default_factory=list)  # each has one task, and can get one delivery

    def first_tasks(self) -> list[Task]:
        """What the queue has before its worker starts."""
        return [*(task for lane in self.lanes for task in lane.pollers), *(tasks[0] for tasks in self.series),
                *(task for lane in self.lanes for task in lane.ordinary), *self.customers]

    def all_tasks(self) -> list[Task]:
        return [*self.first_tasks(), *(task for tasks in self.series for task in tasks[1:])]


def endless(chance: random.Random, seconds: int) -> str:
    return chance.choice([f"snooze {seconds} {FOR_EVER}", f"retry {seconds}"])


def lane(chance: random.Random, group: str, size: int, stall_at: int | None = None) -> Lane:
    name = group or "none"
    payloads = [f"snooze 0 {FOR_EVER}", "retry 0", *(endless(chance, 0) for _ in range(chance.randint(0, 3)))]
    chance.shuffle(payloads)
    return Lane([Task(f"{name}-poller-{number}", payload, group) for number, payload in enumerate(payloads)],
                [Task(f"{name}-{number}", STALL if number == stall_at else QUICK, group) for number in range(size)])


def series(chance: random.Random, key: str, group: str) -> list[Task]:
    payloads = [*(endless(chance, chance.randint(0, 1)) for _ in range(chance.randint(1, 2))), QUICK]
    return [Task(f"{key}-{number}", payload, group, key) for number, payload in enumerate(payloads)]


def some_rate(chance: random.Random) -> Rate:
    return Rate(chance.uniform(18, 25), chance.randint(0, 2))


def one_rate(chance: random.Random) -> Mix:
    """A rate limits the whole queue."""
    return Mix(lanes=[lane(chance, "", chance.randint(15, 20), stall_at=chance.randint(0, 3)), lane(chance, "ana", 5)],
               series=[series(chance, "page", chance.choice(["", "bob"]))], rate=some_rate(chance))


def group_rates(chance: random.Random) -> Mix:
    """Customers with a low rate, beside a group with a high one, and tasks without any."""
    stall_at = chance.randint(40, 60)
    customers = [Task(f"customer-{number}", STALL if number == stall_at else QUICK, f"customer-{number}")
                 for number in range(100)]
    lanes = [lane(chance, "metered", chance.randint(20, 25)), lane(chance, "", chance.randint(10, 30)),
             lane(chance, "exempt", chance.randint(10, 30))]
    return Mix(lanes=lanes, series=[series(chance, "page", ""), series(chance, "index", "exempt")],
               rate_per_group=Rate(1 / 600), group_rates={"metered": some_rate(chance), "exempt": Rate(0)},
               customers=customers)


KINDS = {"OneRate": one_rate, "GroupRates": group_rates}
