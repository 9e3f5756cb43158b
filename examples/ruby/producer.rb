# usage: producer.rb COUNT    adds COUNT tasks, each once, even if nodes fail meanwhile (set FILA_SERVERS)
require "securerandom"
require_relative "connection"

abort "usage: producer.rb COUNT" unless ARGV.size == 1
$stdout.sync = true
Integer(ARGV[0]).times do |number|
  # Every try has the same ids, so the task is added once.
  task = {task_id: SecureRandom.uuid, request_id: SecureRandom.uuid, payload: "task #{number}"}
  request = Fila::V1::EnqueueRequest.new(queue: "examples", task: task)
  puts retrying { FILA.enqueue(request) }.receipt.task_id
end
