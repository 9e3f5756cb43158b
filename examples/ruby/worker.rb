# usage: worker.rb    handles tasks until it is stopped, even if nodes fail meanwhile (set FILA_SERVERS)
require_relative "connection"

$stdout.sync = true

# Does the work. It must be safe to repeat: a task can come twice.
def handle(task)
  puts "#{task.task_id} #{task.attempt} #{task.payload}"
end

# Acks and nacks are calls of their own, so that they are repeated even if the stream has broken.
def attempt(task)
  lease = {queue: task.queue, leases: [{task_id: task.task_id, lease_token: task.lease_token}]}
  handle(task)
rescue StandardError => error
  retrying { FILA.nack(Fila::V1::NackRequest.new(**lease, reason: error.inspect)) }
else
  retrying { FILA.ack(Fila::V1::AckRequest.new(**lease)) }
end

retrying do
  requests = Thread::Queue.new
  requests << Fila::V1::ConsumeRequest.new(start: {queue: "examples", worker_id: "ruby-#{Process.pid}"}, credit: 1)
  FILA.consume(Enumerator.new { |stream| while (request = requests.pop) do stream << request end }).each do |response|
    response.tasks.each do |task|
      attempt(task)
      requests << Fila::V1::ConsumeRequest.new(credit: 1)
    end
  end
ensure
  requests.close
end
