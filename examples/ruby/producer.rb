# usage: producer.rb COUNT    adds COUNT tasks, each once, even if nodes fail meanwhile (../README.md has the settings)
require "securerandom"
require_relative "connection"

abort "usage: producer.rb COUNT" unless ARGV.size == 1
Integer(ARGV[0]).times do |number|
  # Every try has the same ids, so the task is added once.
  task = {task_id: SecureRandom.uuid, request_id: SecureRandom.uuid, payload: "task #{number}"}
  request = Fila::V1::EnqueueRequest.new(queue: QUEUE, task: task)
  puts retrying { FILA.enqueue(request, metadata: credentials) }.receipt.task_id
end
