"""A proxy that makes a node refuse trace contexts, as it does while another node has version 0.2.0.

It spoils each context, so that the real node refuses the right tasks, and then changes the reason in the answer.
tests/unit/server/requests/trace_context_test.cc checks that a node's own refusal looks like this.
"""

import concurrent.futures

import grpc
from harness import free_address

from fila.rpc import error_details_pb2, status_pb2
from fila.v1 import queue_pb2, set_pb2

TYPES = {f"/{service.full_name}/{method.name}": (getattr(module, method.input_type.name),
                                                 getattr(module, method.output_type.name))
         for module in (queue_pb2, set_pb2) for service in module.DESCRIPTOR.services_by_name.values()
         for method in service.methods}
DETAILS = "grpc-status-details-bin"


class Upgrading(grpc.GenericRpcHandler):
    """Clients call `address`."""

    def __init__(self, node):
        self.address, self.refusals = free_address(), 0
        assert len(self.address) == len(node), "one address must fit in the place of the other"
        self._node, self._channel = node, grpc.insecure_channel(node)
        self._server = grpc.server(concurrent.futures.ThreadPoolExecutor(32), [self])
        self._server.add_insecure_port(self.address)

    def __enter__(self):
        self._server.start()
        return self

    def __exit__(self, *_):
        self._server.stop(None)
        self._channel.close()

    def service(self, details):
        request_type, response_type = TYPES.get(details.method, (None, None))

        def forward(requests, context):
            call = self._channel.stream_stream(details.method)(self._changed(each, request_type) for each in requests)
            context.add_callback(call.cancel)
            try:
                for response in call:
                    yield self._changed(response, response_type).replace(self._node.encode(), self.address.encode())
            except grpc.RpcError:
                data = self._changed(dict(call.trailing_metadata() or ()).get(DETAILS, b""), status_pb2.Status)
                refused = b"UPGRADE_NEEDED" in data
                context.set_trailing_metadata([(DETAILS, data)] if data else [])
                context.abort(grpc.StatusCode.FAILED_PRECONDITION if refused else call.code(), call.details())

        return grpc.stream_stream_rpc_method_handler(forward)

    def _changed(self, data, kind):
        if kind is None:
            return data
        message = kind.FromString(data)
        self._change(message)
        return message.SerializeToString()

    def _change(self, message):
        if message.DESCRIPTOR.name == "NewTask" and message.traceparent:
            message.traceparent = "spoilt"
        elif message.DESCRIPTOR.name == "Status" and b"TRACEPARENT_INVALID" in message.SerializeToString():
            self.refusals += 1
            info = error_details_pb2.ErrorInfo(domain="fila", reason="UPGRADE_NEEDED", metadata={"feature": "traces"})
            message.code = grpc.StatusCode.FAILED_PRECONDITION.value[0]
            message.details[0].value = info.SerializeToString()
        for field, value in message.ListFields():
            if field.message_type and not field.message_type.GetOptions().map_entry:
                for each in [value] if hasattr(value, "DESCRIPTOR") else value:
                    self._change(each)
