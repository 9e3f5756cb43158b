// usage: java Worker    handles tasks until SIGTERM or Ctrl-C, even if nodes fail meanwhile (../README.md has the settings)
import fila.v1.Queue.AckRequest;
import fila.v1.Queue.AckStatus;
import fila.v1.Queue.LeasedTask;
import fila.v1.Queue.NackRequest;
import java.util.concurrent.ExecutionException;

public final class Worker {
  static final Connection connection = new Connection();
  static final Stream stream = new Stream(connection);

  // Does the work, on a thread of its own. Throw to have the task retried. It must be safe to repeat: a task can come twice.
  // If its lease ends, the thread is interrupted. The task is then not acked, even if this returns normally.
  static void handle(LeasedTask task) throws Exception {
    System.out.println(task.getTaskId() + " " + task.getAttempt() + " " + task.getPayload().toStringUtf8());
  }

  // An ack or nack frees the task's slot. Each is a call of its own, so it doesn't depend on the stream.
  static void attempt(Stream.Lease lease) {
    try {
      lease.run();
      AckStatus status = connection.ack(AckRequest.newBuilder().addLeases(lease.ref)).getResults(0).getStatus();
      if (status != AckStatus.ACK_STATUS_OK && status != AckStatus.ACK_STATUS_ALREADY_DONE) {
        System.err.println("task " + lease.ref.getTaskId() + " is done, but may run again: its ack got " + status);
      }
    } catch (ExecutionException failure) {
      String trace = Connection.stackTrace(failure.getCause());
      System.err.println("task " + lease.ref.getTaskId() + " failed: " + trace);
      connection.nack(NackRequest.newBuilder().addLeases(lease.ref).setReason(trace.split("\n")[0]).setStackTrace(trace));
    }
    stream.forget(lease);
  }

  public static void main(String[] arguments) throws Exception {
    stream.stopOn("TERM", "INT");
    // The node sends a task for each free slot, and renews the leases.
    stream.forEach(response -> {
      for (LeasedTask task : response.getTasksList()) {
        Stream.Lease lease = stream.hold(task, () -> { handle(task); return null; });
        new Thread(() -> attempt(lease)).start();
      }
      response.getEndedList().forEach(ended -> stream.endLease(ended.getTaskId(), ended.getLeaseToken(), ended.getReason()));
    });
    System.exit(0);
  }
}
