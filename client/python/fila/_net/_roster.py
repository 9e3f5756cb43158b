"""What a client knows about its cluster's voters, and which answers it believes (docs/internals/client-failover.md).

Once a cluster's members have changed, the given addresses may all be gone. So the clients of a process share what they
learn, and a Celery worker shares it with its other processes.
"""

from __future__ import annotations

import mmap
import pickle
import zlib
from typing import Dict, List, Mapping, NamedTuple, Optional, Tuple

from fila.v1 import cluster_pb2

NOTICE_BYTES = 64 << 10
_CHECKSUM_BYTES = 4

Status = cluster_pb2.GetClusterStatusResponse
Servers = Tuple[str, ...]


class Roster(NamedTuple):
    """Never changes, so threads can share it."""

    cluster: str = ""  # empty until a given address has reported one
    changed_at: int = 0  # the log index of the last change to the members
    voters: Mapping[int, str] = {}  # advertised addresses by id; empty if no node has reported one yet
    restored: bool = False

    @property
    def addresses(self) -> List[str]:
        return [address for address in self.voters.values() if address]

    def believes(self, status: Status) -> bool:
        """Not if the node has missed a change, unless the changes that it has missed cancel out."""
        same_voters = {member.node_id for member in status.members} == set(self.voters)
        is_current = status.configuration_index >= self.changed_at or same_voters
        return is_current and self.owns(status)

    def owns(self, status: Status) -> bool:
        return status.cluster_id == self.cluster != "" and not status.set_aside

    def is_from_voter(self, status: Status) -> bool:
        return self.owns(status) and status.node_id in self.voters

    def may_be_wiped_founder(self, status: Status) -> bool:
        """A former single node forms a cluster of its own if it loses its disk and has no `peers`."""
        return self.changed_at > 0 and status.cluster_id != self.cluster and len(status.members) == 1

    def claims(self, status: Status) -> bool:
        """Whether another cluster's only voter has the id or address of one of our several voters."""
        if len(self.voters) < 2 or len(status.members) != 1:
            return False
        return status.members[0].node_id in self.voters or status.members[0].address in self.addresses

    def may_be_reinstall(self, status: Status) -> bool:
        return not status.restored and (self.may_be_wiped_founder(status) or self.claims(status))

    def is_wary_of(self, status: Status, given: int) -> bool:
        """Whether a client with so many given addresses asks its voters before it follows this answer."""
        # A restored single node keeps its clients from its old machines, but not from a cluster that serves.
        serves = status.leader_id != 0 and len(status.members) > 1
        is_disputed = self.claims(status) or (self.restored and len(self.voters) == 1 and not serves)
        return self.may_be_wiped_founder(status) or (given > 1 and status.cluster_id != self.cluster and is_disputed)

    def needs_leader_against(self, status: Status) -> bool:
        """Whether a voter must then know a leader to keep the client."""
        return status.leader_id != 0 and not self.may_be_reinstall(status)

    def is_old_image(self, status: Status) -> bool:
        """Whether the node leads alone, although its cluster has newer voters."""
        leads_alone = len(status.members) == 1 and status.leader_id == status.node_id
        return leads_alone and self.owns(status) and not self.believes(status)

    def after(self, status: Status) -> Roster:
        if not self.believes(status):
            return self
        voters = {}
        for member in status.members:
            known = self.voters.get(member.node_id, "")  # a node that can't reach it may have its old address, or none
            voters[member.node_id] = (member.address or known) if member.reachable else (known or member.address)
        changed_at = max(self.changed_at, status.configuration_index)
        return Roster(self.cluster, changed_at, voters, self.restored or status.restored)

    def updated(self, other: Roster) -> Roster:
        """With what another client has learned from the same given addresses."""
        return other if self.cluster in ("", other.cluster) and other.changed_at > self.changed_at else self


_shared: Dict[Servers, Roster] = {}  # by the given addresses
_notice: Optional[mmap.mmap] = None  # a parent's _shared, for the children that it has forked


def shared(servers: Servers) -> Roster:
    """Empty unless the members have changed."""
    roster = _shared.get(servers, Roster())
    notice = _notice[:] if _notice else b""
    text = notice[_CHECKSUM_BYTES:]
    if notice.startswith(_checksum(text)):  # not before the parent has written it, or while it does
        return roster.updated(pickle.loads(text).get(servers, Roster()))
    return roster


def share(servers: Servers, roster: Roster) -> None:
    known = _shared.get(servers, Roster())
    if roster.cluster in ("", known.cluster) and roster.changed_at < known.changed_at:
        return
    if roster.changed_at:
        _shared[servers] = roster
    else:
        _shared.pop(servers, None)


def expect_children() -> None:
    """Children that are forked from now on see what tell_children() writes later."""
    global _notice
    _notice = mmap.mmap(-1, NOTICE_BYTES)


def tell_children() -> None:
    text = pickle.dumps(dict(_shared)).ljust(NOTICE_BYTES - _CHECKSUM_BYTES)
    if _notice and _CHECKSUM_BYTES + len(text) == NOTICE_BYTES:
        _notice[:] = _checksum(text) + text


def _checksum(text: bytes) -> bytes:
    return zlib.crc32(text).to_bytes(_CHECKSUM_BYTES, "big")
