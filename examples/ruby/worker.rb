# usage: worker.rb    handles tasks until SIGTERM or Ctrl-C, even if nodes fail meanwhile (../README.md has the settings)
require_relative "connection"

# Does the work, on a thread of its own. Raise to have the task retried. It must be safe to repeat: a task can come twice.
# Long work should check `lease.ended?` between its steps, and return if that is true. The task is then not acked.
def handle(task, lease)
  puts "#{task.task_id} #{task.attempt} #{task.payload.inspect}"
end

# `noticed`: the handler has seen that the lease has ended. If it never looked, it has done all the work.
Lease = Struct.new(:task, :ended, :noticed, :done) do
  def ref = {task_id: task.task_id, lease_token: task.lease_token}
  def ended? = self.noticed = ended
end
LEASES = {} # by token, until the node has their ack or nack
STOP = Thread::Queue.new # closed by the first signal

# An ack or nack frees the task's slot. Each is a call of its own, so it doesn't depend on the stream.
def attempt(lease)
  handle(lease.task, lease)
  raise "the handler stopped early, because its lease ended" if lease.noticed
rescue Exception => error # also LoadError, SystemStackError and `exit`, which would keep the slot forever
  warn "task #{lease.task.task_id} failed: #{stack_trace(error)}"
  call(:nack, leases: [lease.ref], reason: reason(error), stack_trace: stack_trace(error))
else
  lease.done = true
  status = call(:ack, leases: [lease.ref]).results[0].status
  warn "task #{lease.task.task_id} is done, but may run again: its ack got #{status}" unless status in :ACK_STATUS_OK | :ACK_STATUS_ALREADY_DONE
ensure
  LEASES.delete(lease.task.lease_token)
end

def end_lease(task, reason)
  warn "the lease of task #{task.task_id} has ended: #{reason}"
  LEASES[task.lease_token]&.ended = true
end

# Runs one stream. The node sends a task for each free slot, and renews the leases, including those in `held`.
def consume(outage)
  held = LEASES.values
  held.each { end_lease(_1.task, "no node answers") if !_1.ended && !_1.done && outage.seconds > _1.task.lease_duration.to_f }
  # Waiting acks go first, or this stream could get their tasks again. Even an empty ack is answered, which ends the outage.
  $stream = Stream.new(start: {**START, held: held.map(&:ref)}, ack: {leases: held.select(&:done).map(&:ref)}, no_more_tasks: STOP.closed?)
  $stream.write(no_more_tasks: true) if STOP.closed? # the signal may have come just now
  $stream.each(outage) do |response|
    response.tasks.each { |task| Thread.new(LEASES[task.lease_token] = Lease.new(task)) { |lease| attempt(lease) } }
    response.ended.each { |ended| end_lease(ended, ended.reason) }
  end
end

%w[TERM INT].each { |signal| trap(signal) { STOP.closed? ? exit!(1) : STOP.close } }
reader = Thread.new { persisting { |outage| consume(outage) } until STOP.closed? }
STOP.pop
$stream&.write(no_more_tasks: true)
reader.join(2) # for tasks that are on their way
sleep 0.05 until LEASES.empty?
