// usage: java Worker    handles tasks until SIGTERM or Ctrl-C, even if nodes fail meanwhile (../README.md has the settings)
import fila.v1.Queue.AckRequest;
import fila.v1.Queue.AckStatus;
import fila.v1.Queue.ConsumeRequest;
import fila.v1.Queue.LeaseRef;
import fila.v1.Queue.LeasedTask;
import fila.v1.Queue.NackRequest;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;

public final class Worker {
  // Does the work, on a thread of its own. Throw to have the task retried. It must be safe to repeat: a task can come twice.
  // If its lease ends, the thread is interrupted. The task is then not acked, even if this returns normally.
  static void handle(LeasedTask task) throws Exception {
    System.out.println(task.getTaskId() + " " + task.getAttempt() + " " + task.getPayload().toStringUtf8());
  }

  // A FutureTask catches every Throwable, and its cancel interrupts only the handler, never the ack or nack.
  record Lease(LeaseRef ref, long seconds, FutureTask<Void> work) {}

  static final Connection connection = new Connection();
  static final Map<Long, Lease> leases = new ConcurrentHashMap<>();  // by token, until the node has their ack or nack
  static final Map<Long, LeaseRef> done = new ConcurrentHashMap<>();  // those that wait for their ack
  static final CompletableFuture<Void> stop = new CompletableFuture<>();
  static volatile Connection.Stream stream;

  static void begin(LeasedTask task) {
    var ref = LeaseRef.newBuilder().setTaskId(task.getTaskId()).setLeaseToken(task.getLeaseToken()).build();
    var lease = new Lease(ref, task.getLeaseDuration().getSeconds(), new FutureTask<>(() -> { handle(task); return null; }));
    leases.put(task.getLeaseToken(), lease);
    new Thread(() -> attempt(lease)).start();
  }

  // An ack or nack frees the task's slot. Each is a call of its own, so it doesn't depend on the stream.
  static void attempt(Lease lease) {
    lease.work.run();
    Thread.interrupted();  // clears the flag
    try {
      lease.work.get();
      done.put(lease.ref.getLeaseToken(), lease.ref);
      AckStatus status = connection.ack(AckRequest.newBuilder().addLeases(lease.ref)).getResults(0).getStatus();
      if (status != AckStatus.ACK_STATUS_OK && status != AckStatus.ACK_STATUS_ALREADY_DONE) {
        System.err.println("task " + lease.ref.getTaskId() + " is done, but may run again: its ack got " + status);
      }
    } catch (ExecutionException | CancellationException | InterruptedException failure) {
      Throwable error = failure instanceof ExecutionException ? failure.getCause() : new InterruptedException("the lease ended");
      String trace = Connection.stackTrace(error);
      System.err.println("task " + lease.ref.getTaskId() + " failed: " + trace);
      connection.nack(NackRequest.newBuilder().addLeases(lease.ref).setReason(trace.split("\n")[0]).setStackTrace(trace));
    }
    done.remove(lease.ref.getLeaseToken());
    leases.remove(lease.ref.getLeaseToken());
  }

  static void endLease(String taskId, long token, Object reason) {
    System.err.println("the lease of task " + taskId + " has ended: " + reason);
    Lease lease = leases.get(token);
    if (lease != null) lease.work.cancel(true);
  }

  // Runs one stream. The node sends a task for each free slot, and renews the leases, including those in `held`.
  static void consume(Connection.Outage outage) throws Exception {
    var start = Settings.START.toBuilder();
    leases.forEach((token, lease) -> {
      if (!lease.work.isDone() && outage.seconds() > lease.seconds) endLease(lease.ref.getTaskId(), token, "no node answers");
      start.addHeld(lease.ref);
    });
    // Waiting acks go first, or this stream could get their tasks again. Even an empty ack is answered, which ends the outage.
    var acks = AckRequest.newBuilder().addAllLeases(List.copyOf(done.values()));
    stream = connection.consume(ConsumeRequest.newBuilder().setStart(start).setAck(acks).setNoMoreTasks(stop.isDone()));
    if (stop.isDone()) stream.write(ConsumeRequest.newBuilder().setNoMoreTasks(true));  // the signal may have come just now
    stream.forEach(outage, response -> {
      response.getTasksList().forEach(Worker::begin);
      response.getEndedList().forEach(ended -> endLease(ended.getTaskId(), ended.getLeaseToken(), ended.getReason()));
    });
  }

  public static void main(String[] arguments) throws Exception {
    // Not a shutdown hook: the hooks of other libraries would close what the handlers still need.
    for (String name : List.of("TERM", "INT")) {
      sun.misc.Signal.handle(new sun.misc.Signal(name), signal -> { if (!stop.complete(null)) System.exit(1); });
    }
    var reader = new Thread(() -> { while (!stop.isDone()) connection.persisting(outage -> { consume(outage); return null; }); });
    reader.start();
    stop.join();
    if (stream != null) stream.write(ConsumeRequest.newBuilder().setNoMoreTasks(true));
    reader.join(2000);  // for tasks that are on their way
    while (!leases.isEmpty()) Thread.sleep(50);
    System.exit(0);
  }
}
