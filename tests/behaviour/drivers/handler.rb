# The handler of examples/ruby/worker.rb in the behaviour suite. ../clients.py says what the payloads mean.
module Handler
  def self.now = Process.clock_gettime(Process::CLOCK_MONOTONIC)

  def self.run(task, lease)
    $stderr.write("begins #{task.task_id} #{task.attempt}\n")
    words = task.payload.split
    if words[0] == "until"
      sleep 0.05 until File.exist?(words[1])
      words.shift(2)
    end
    verb, number = words[0], words[1].to_f
    began = now
    case verb
    when "echo" then nil
    when "sleep" then pause(task, lease, number) or raise "stopped"
    when "hang" then task.attempt > number or pause(task, lease, 3600) or raise "stopped"
    when "quit" then task.attempt > 1 or pause(task, lease, 3600)
    when "stuck" then sleep
    when "spin" then nil while now - began < number
    when "crash" then raise NotImplementedError, "crashed" # not a StandardError
    when "garble" then raise "garbled #{"\xFF" * 9_000_000}".b
    else raise "failed"
    end
    $stderr.write("returns #{task.task_id}\n")
  end

  # False if the lease ends first.
  def self.pause(task, lease, seconds)
    began = now
    while now - began < seconds
      return $stderr.write("stops #{task.task_id}\n") && false if lease.ended?

      sleep 0.05
    end
    true
  end
end
