# usage: worker.rb    handles tasks until SIGTERM or Ctrl-C, even if nodes fail meanwhile (../README.md has the settings)
require_relative "stream"

# Does the work, on a thread of its own. Raise to have the task retried. It must be safe to repeat: a task can come twice.
# Long work should check `lease.ended?` between its steps, and return if that is true. The task is then not acked.
def handle(task, lease)
  puts "#{task.task_id} #{task.attempt} #{task.payload.inspect}"
end

# An ack or nack frees the task's slot. Each is a call of its own, so it doesn't depend on the stream.
def attempt(stream, lease)
  handle(lease.task, lease)
  raise "the handler stopped early, because its lease ended" if lease.noticed
rescue Exception => error # also LoadError, SystemStackError and `exit`, which would keep the slot forever
  warn "task #{lease.task.task_id} failed: #{stack_trace(error)}"
  call(:nack, leases: [lease.ref], reason: reason(error), stack_trace: stack_trace(error))
else
  lease.done = true
  status = call(:ack, leases: [lease.ref]).results[0].status
  unless status in :ACK_STATUS_OK | :ACK_STATUS_ALREADY_DONE
    warn "task #{lease.task.task_id} is done, but may run again: its ack got #{status}"
  end
ensure
  stream.forget(lease)
end

stream = Stream.new
%w[TERM INT].each do |signal|
  trap(signal) { stream.stopping? ? exit!(1) : stream.stop }
end
# The node sends a task for each free slot, and renews the leases.
stream.each do |response|
  response.tasks.each { |task| Thread.new(stream.hold(task)) { |lease| attempt(stream, lease) } }
  response.ended.each { |ended| stream.end_lease(ended, ended.reason) }
end
