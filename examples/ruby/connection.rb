# The settings, the channel and the retry rules, for producer.rb and worker.rb. Needs Ruby 3.1 or later. Debian's packages:
# ruby-grpc, and protobuf-compiler-grpc for the stubs. google/rpc comes with the grpc gem.
require "grpc"
require "google/protobuf/well_known_types"
require "google/rpc/error_details_pb"
require "fila/v1/queue_services_pb"
require "ipaddr"
require "securerandom"
require "socket"

$stdout.sync = true

# --- Settings

def setting(name) = ENV[name].to_s.empty? ? nil : ENV[name]
def contents(name) = setting(name)&.then { File.read(_1) }

QUEUE = setting("FILA_QUEUE") || "examples"
START = {
  queue: QUEUE,
  concurrency: Integer(setting("FILA_CONCURRENCY") || 1),
  lease_duration: {seconds: Integer(setting("FILA_LEASE_SECONDS") || 0)}, # 0 means the queue's
  # Containers can share both the host name and the process id.
  worker_id: "#{Socket.gethostname[0, 64]}-#{SecureRandom.hex(4)}-#{Process.pid}",
  worker_info: {host: Socket.gethostname, library: "grpc-ruby/#{GRPC::VERSION}"}
}
abort "FILA_CONCURRENCY must be at least 1" if START[:concurrency] < 1

# --- TLS and the token

# The metadata for a call. It reads the token each time, so you can replace the file.
def credentials
  token = contents("FILA_CLIENT_TOKEN_FILE")
  token ? {"authorization" => "Bearer #{token.strip}"} : {}
end

# Looks up no name, because the answer could differ when gRPC connects.
def loopback?(server)
  host = server.sub(/:\d+\z/, "")
  host.casecmp?("localhost") || IPAddr.new(host).native.loopback?
rescue IPAddr::Error
  false
end

servers = (setting("FILA_SERVERS") || "127.0.0.1:50051").split(",").map(&:strip)
ca, key, certificate = %w[CA KEY CERT].map { contents("FILA_CLIENT_TLS_#{_1}") }
abort "a client certificate needs FILA_CLIENT_TLS_CA, _CERT and _KEY" if (key || certificate) && !(ca && key && certificate)
if credentials.any?
  allowed = setting("FILA_CLIENT_ALLOW_INSECURE_TOKEN") || "false"
  abort "FILA_CLIENT_ALLOW_INSECURE_TOKEN must be true, 1, false or 0" unless allowed in "true" | "1" | "false" | "0"
  remote = servers.find { !loopback?(_1) }
  if remote && !ca && (allowed in "false" | "0")
    abort "the token would go to #{remote} in plain text; use TLS (FILA_CLIENT_TLS_CA), " \
          "or set FILA_CLIENT_ALLOW_INSECURE_TOKEN=true if the network is already encrypted"
  end
end

# --- The channel

tls_name = setting("FILA_TLS_NAME")
if servers.size > 1
  abort "FILA_SERVERS must have IPv4 addresses with ports, or one host name with its port" unless servers.all?(/\A[\d.]+:\d+\z/)
  abort "with TLS and several servers, set FILA_TLS_NAME to a name that is in every node's certificate" if ca && !tls_name
end
FILA = Fila::V1::QueueService::Stub.new(
  servers.size > 1 ? "ipv4:#{servers.join(",")}" : "dns:///#{servers[0]}",
  ca ? GRPC::Core::ChannelCredentials.new(*[ca, key, certificate].compact) : :this_channel_is_insecure,
  channel_args: {
    "grpc.service_config" => File.read("#{__dir__}/../service_config.json"),
    "grpc.keepalive_time_ms" => 10000,
    "grpc.keepalive_timeout_ms" => 5000,
    "grpc.http2.ping_timeout_ms" => 5000, # newer versions of gRPC use this one instead
    "grpc.http2.max_pings_without_data" => 0,
    "grpc.initial_reconnect_backoff_ms" => 100,
    "grpc.max_reconnect_backoff_ms" => 1000,
    "grpc.dns_min_time_between_resolutions_ms" => 1000,
    "grpc.max_receive_message_length" => 17000000,
    "grpc.enable_http_proxy" => 0,
    GRPC::Core::Channel::SSL_TARGET => tls_name
  }.compact
)

# --- Retries

OUTCOME_UNKNOWN = [GRPC::Unavailable, GRPC::DeadlineExceeded, GRPC::Aborted, GRPC::Cancelled, GRPC::Unknown, GRPC::Internal]
TRIES_MAX = 20

# The failures since a node last answered.
class Outage
  attr_reader :failures

  def initialize = over
  def over = @failures = 0
  def seconds = @failures.zero? ? 0 : now - @began

  def count_failure
    @began = now if @failures.zero?
    @failures += 1
  end

  private def now = Process.clock_gettime(Process::CLOCK_MONOTONIC)
end

# The error's detail of this type, or nil.
def detail(error, type)
  error.to_rpc_status&.details&.find { |any| any.is(type) }&.unpack(type)
end

# Runs the block until it succeeds, and returns its value. Raises the error if more tries won't help.
def retrying(tries_max: TRIES_MAX, pause_max: 5)
  outage = Outage.new
  begin
    used = credentials
    yield outage
  rescue GRPC::BadStatus => error
    failures = outage.count_failure
    delay = detail(error, Google::Rpc::RetryInfo)&.retry_delay
    if failures <= TRIES_MAX || (failures % TRIES_MAX).zero?
      warn "failed: #{detail(error, Google::Rpc::ErrorInfo)&.reason || error.class}: #{error.details}"
    end
    raise if failures == tries_max || !(delay || OUTCOME_UNKNOWN.include?(error.class) || credentials != used)

    sleep [delay.to_f, [0.05 * 2.0**failures, pause_max].min * rand(0.8..1.0)].max
    retry
  end
end

# For a worker: outlasts any outage, and pauses only briefly, because leases are running out. An error that no retry
# can fix, such as a revoked token, ends the program.
def persisting(&)
  retrying(tries_max: nil, pause_max: 0.5, &)
rescue StandardError => error
  Thread.main.raise(error)
  sleep
end

# --- A worker's calls

# Makes an Ack or a Nack. The short deadline moves it on from a node that has lost its leader.
def call(method, **fields)
  request = {ack: Fila::V1::AckRequest, nack: Fila::V1::NackRequest}.fetch(method).new(queue: QUEUE, **fields)
  persisting { FILA.public_send(method, request, metadata: credentials, deadline: Time.now + 5) }
end

# Protobuf refuses invalid UTF-8, and a node refuses a huge request.
def utf8(text) = text.byteslice(0, 65536).force_encoding("UTF-8").scrub

# An error's own `message` can raise too.
def reason(error) = (utf8("#{error.class}: #{error.message}") rescue error.class.to_s)
def stack_trace(error) = [reason(error), *error.backtrace&.first(200)&.map { utf8(_1) }].join("\n\tfrom ")
