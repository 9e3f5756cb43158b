# The channel and the retry rules, for producer.rb and worker.rb. Debian's packages: ruby-grpc, and protobuf-compiler-grpc for
# the stubs. google/rpc comes with the grpc gem.
require "grpc"
require "google/protobuf/well_known_types"
require "google/rpc/error_details_pb"
require "fila/v1/queue_services_pb"

# FILA_SERVERS has IPv4 addresses with ports, or one host name with its port.
servers = ENV.fetch("FILA_SERVERS", "127.0.0.1:50051")
FILA = Fila::V1::QueueService::Stub.new(
  servers.include?(",") ? "ipv4:#{servers}" : servers,
  :this_channel_is_insecure,
  channel_args: {
    "grpc.service_config" => File.read("#{__dir__}/../service_config.json"),
    "grpc.keepalive_time_ms" => 10000,
    "grpc.keepalive_timeout_ms" => 5000,
    "grpc.http2.ping_timeout_ms" => 5000, # newer versions of gRPC use this one instead
    "grpc.http2.max_pings_without_data" => 0,
    "grpc.initial_reconnect_backoff_ms" => 100,
    "grpc.max_reconnect_backoff_ms" => 1000,
    "grpc.max_receive_message_length" => 17000000
  }
)

OUTCOME_UNKNOWN = [GRPC::Unavailable, GRPC::DeadlineExceeded, GRPC::Aborted, GRPC::Cancelled, GRPC::Unknown, GRPC::Internal]
TRIES_MAX = 20
# A stream that has lasted this long was working, so its end starts a new count.
WORKING_SECONDS = 60

# The error's detail of this type, or nil.
def detail(error, type)
  error.to_rpc_status&.details&.find { |any| any.is(type) }&.unpack(type)
end

# Runs the block until it succeeds, and returns its value. Raises the error if more tries won't help.
def retrying
  tries = 0
  begin
    started = Process.clock_gettime(Process::CLOCK_MONOTONIC)
    yield
  rescue GRPC::BadStatus => error
    tries = Process.clock_gettime(Process::CLOCK_MONOTONIC) - started > WORKING_SECONDS ? 1 : tries + 1
    delay = detail(error, Google::Rpc::RetryInfo)&.retry_delay
    warn "failed: #{detail(error, Google::Rpc::ErrorInfo)&.reason || error.class}: #{error.details}"
    raise if tries == TRIES_MAX || !(delay || OUTCOME_UNKNOWN.include?(error.class))

    sleep [delay.to_f, [0.05 * 2**tries, 5].min].max
    retry
  end
end
