"""Which exchanges carry broadcasts, and what to tell the user when the cluster refuses them."""

from __future__ import annotations

import enum
import re
from typing import NamedTuple, Optional, Set

from celery import _state

from fila import errors
from fila._celery.broker import Broker

_event_exchanges: Set[str] = {"celeryev"}


class Role(enum.Enum):
    """Each value is the subject of a sentence."""

    COMMANDS = "remote control"
    REPLIES = "replying to remote control"
    EVENTS = "monitoring with events"
    FANOUT = "broadcasting"


def learn_event_exchanges() -> None:
    """Nothing but an application's settings sets its event exchange apart from other topic exchanges."""
    apps = (each() for each in list(_state._get_active_apps().data))  # a copy, because threads can add one
    _event_exchanges.update(app.conf.event_exchange for app in apps if app and app.configured)


def celery_role(exchange: str) -> Optional[Role]:
    """For Celery's own exchanges."""
    if exchange.endswith(".pidbox"):
        return Role.REPLIES if exchange.startswith("reply.") else Role.COMMANDS
    return Role.EVENTS if exchange in _event_exchanges else None


class Target(NamedTuple):
    """An exchange that carries broadcasts."""

    broker: Broker
    exchange: str
    role: Role

    @property
    def channel(self) -> str:
        return self.broker.name(self.exchange)

    def explain(self, error: errors.Error, permission: str) -> str:
        """Why a call failed that needs this permission: broadcast or listen."""
        if error.code != "PERMISSION_DENIED":
            return str(error)
        needs = f'{permission} = ["{self.channel}"]'
        if self.role in (Role.COMMANDS, Role.REPLIES):  # one is of little use without the other
            other = f"reply.{self.exchange}" if self.role is Role.COMMANDS else re.sub(r"^reply\.", "", self.exchange)
            needs += f' and {"listen" if permission == "broadcast" else "broadcast"} = ["{self.broker.name(other)}"]'
        return f"this caller lacks a permission in the nodes' auth file; it needs {needs}"
