"""Makes a late copy of a member change harmless: all its tries name the voters that were current before the first."""

from __future__ import annotations

from dataclasses import replace

from fila._base._steps import Steps, Try
from fila.errors import Failure, no_answer
from fila.v1 import cluster_pb2

_CHANGES = (cluster_pb2.AddMemberRequest, cluster_pb2.RemoveMemberRequest, cluster_pb2.ReplaceMemberRequest)


def note_seen_voters(step: Try) -> Steps[None]:
    """Sets seen_configuration_index in the step's request, if that is a member change without one."""
    if not isinstance(step.request, _CHANGES) or step.request.HasField("seen_configuration_index"):
        return
    try:
        status = (yield replace(step, request=cluster_pb2.GetClusterStatusRequest())).response
    except Failure as failure:
        failure.error.maybe_done = False  # this was only a question
        raise
    if not status.leader_id:
        raise no_answer(f"{step.node} knows no leader")
    step.request.seen_configuration_index = status.configuration_index
