// usage: java Worker    handles tasks until it is stopped, even if nodes fail meanwhile (set FILA_SERVERS)
import fila.v1.Queue.AckRequest;
import fila.v1.Queue.ConsumeRequest;
import fila.v1.Queue.ConsumeResponse;
import fila.v1.Queue.ConsumeStart;
import fila.v1.Queue.LeaseRef;
import fila.v1.Queue.LeasedTask;
import fila.v1.Queue.NackRequest;
import fila.v1.QueueServiceGrpc;
import io.grpc.stub.StreamObserver;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;

public final class Worker {
  // Does the work. It must be safe to repeat: a task can come twice.
  static void handle(LeasedTask task) {
    System.out.println(task.getTaskId() + " " + task.getAttempt() + " " + task.getPayload().toStringUtf8());
  }

  public static void main(String[] arguments) throws Exception {
    var connection = new Connection();
    connection.retrying(() -> consume(connection));
  }

  // Acks and nacks are calls of their own, so that they are repeated even if the stream has broken.
  static void attempt(Connection connection, LeasedTask task) throws Exception {
    var lease = LeaseRef.newBuilder().setTaskId(task.getTaskId()).setLeaseToken(task.getLeaseToken());
    try {
      handle(task);
    } catch (RuntimeException error) {
      var nack = NackRequest.newBuilder().setQueue(task.getQueue()).addLeases(lease).setReason(error.toString()).build();
      connection.retrying(() -> QueueServiceGrpc.newBlockingStub(connection.channel).nack(nack));
      return;
    }
    var ack = AckRequest.newBuilder().setQueue(task.getQueue()).addLeases(lease).build();
    connection.retrying(() -> QueueServiceGrpc.newBlockingStub(connection.channel).ack(ack));
  }

  // Handles the tasks of one stream. If the stream fails, throws an ExecutionException with its error.
  static Void consume(Connection connection) throws Exception {
    BlockingQueue<CompletableFuture<ConsumeResponse>> responses = new LinkedBlockingQueue<>();
    var requests = QueueServiceGrpc.newStub(connection.channel).consume(new StreamObserver<>() {
      @Override public void onNext(ConsumeResponse response) { responses.add(CompletableFuture.completedFuture(response)); }
      @Override public void onError(Throwable error) { responses.add(CompletableFuture.failedFuture(error)); }
      @Override public void onCompleted() { responses.add(CompletableFuture.completedFuture(null)); }
    });
    var start = ConsumeStart.newBuilder().setQueue("examples").setWorkerId("java-" + ProcessHandle.current().pid());
    requests.onNext(ConsumeRequest.newBuilder().setStart(start).setCredit(1).build());
    try {
      for (ConsumeResponse response; (response = responses.take().get()) != null; ) {
        for (LeasedTask task : response.getTasksList()) {
          attempt(connection, task);
          requests.onNext(ConsumeRequest.newBuilder().setCredit(1).build());
        }
      }
      return null;
    } finally {
      requests.onCompleted();
    }
  }
}
