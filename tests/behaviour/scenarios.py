"""The list of scenarios. Each is a function of a stage (stage.py) and a client (clients.py)."""

import collections

import clients
import examples

Scenario = collections.namedtuple("Scenario", "name function clients heavy module")
ALL = []
CLIENTS = clients.ALL | examples.ALL


def taking_part(without):
    """All clients except those left out. Each key is a client or a tuple of them, and its value says why."""
    left_out = set()
    for key, reason in without.items():
        names = {key} if isinstance(key, str) else set(key)
        if not names <= set(CLIENTS):
            raise ValueError(f"there is no such client: {key}")
        if not isinstance(reason, str) or not reason.strip():
            raise ValueError(f"say why the scenario leaves out {key}")
        left_out |= names
    if left_out == set(CLIENTS):
        raise ValueError("no client is left")
    return tuple(name for name in CLIENTS if name not in left_out)


def scenario(*, without=None, heavy=False, **variants):
    """Adds a scenario for every client, also for those that come later. To leave one out, say what it lacks by design:
    without={"go": "it has no prefetch"}. Each variant is a name, and further arguments for the function.
    The example workers lack whole features, so examples.py lists what they leave out.

    A heavy scenario fills two processors, so no other runs beside it: starved clients would miss their timeouts."""
    def add(function):
        if "only" in variants:
            raise TypeError(f"{function.__name__}: name the clients that it leaves out, as without={{CLIENT: REASON}}")
        names = taking_part(without or {})
        for variant, arguments in (variants or {"": ()}).items():
            name = "".join(word.capitalize() for word in f"{function.__name__}_{variant}".split("_"))
            ALL.append(Scenario(name, lambda stage, client, more=arguments: function(stage, client, *more),
                                names, heavy, function.__module__))
        return function
    return add
