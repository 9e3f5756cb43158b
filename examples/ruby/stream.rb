# Failover for worker.rb: keeps a Consume stream open at some node, and names the worker's tasks to each new one.
require_relative "connection"

# `noticed`: the handler has seen that the lease has ended. If it never looked, it has done all the work.
Lease = Struct.new(:task, :ended, :noticed, :done) do
  def ref = {task_id: task.task_id, lease_token: task.lease_token}
  def ended? = self.noticed = ended
end

class Stream
  def initialize
    @leases = {} # by token, until the node has their ack or nack
    @stop = Thread::Queue.new
  end

  def hold(task) = @leases[task.lease_token] = Lease.new(task)
  def forget(lease) = @leases.delete(lease.task.lease_token)

  def end_lease(task, reason)
    warn "the lease of task #{task.task_id} has ended: #{reason}"
    @leases[task.lease_token]&.ended = true
  end

  # Safe in a signal handler.
  def stop = @stop.close
  def stopping? = @stop.closed?

  # Yields the responses of one stream after the other. Returns after `stop`, once all tasks are forgotten.
  def each(&block)
    reader = Thread.new { persisting { |outage| consume(outage, &block) } until stopping? }
    @stop.pop
    refuse_tasks
    reader.join(2) # for tasks that are on their way
    sleep 0.05 until @leases.empty?
  end

  private

  # Runs one stream. Raises its error, unless it ends with OK.
  def consume(outage)
    @requests = requests = Thread::Queue.new([first_request(outage)])
    refuse_tasks if stopping? # `stop` may have come just now
    messages = Enumerator.new { |stream| while (request = requests.pop) do stream << request end }
    FILA.consume(messages, metadata: credentials) do |response|
      outage.over
      yield response
    end
  ensure
    requests&.close
  end

  def first_request(outage)
    held = @leases.values
    running = held.reject { _1.ended || _1.done }
    running.each { end_lease(_1.task, "no node answers") if outage.seconds > _1.task.lease_duration.to_f }
    # Waiting acks go first, or this stream could get their tasks again. Even an empty ack is answered, which ends the outage.
    Fila::V1::ConsumeRequest.new(start: {**START, held: held.map(&:ref)}, ack: {leases: held.select(&:done).map(&:ref)},
                                 no_more_tasks: stopping?)
  end

  def refuse_tasks
    @requests&.push(Fila::V1::ConsumeRequest.new(no_more_tasks: true))
  rescue ClosedQueueError
    nil # the next stream says so in its first request
  end
end
