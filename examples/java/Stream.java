// Failover for Worker: keeps a Consume stream open at some node, and names the worker's tasks to each new one.
import fila.v1.Queue.AckRequest;
import fila.v1.Queue.ConsumeRequest;
import fila.v1.Queue.ConsumeResponse;
import fila.v1.Queue.LeaseRef;
import fila.v1.Queue.LeasedTask;
import io.grpc.stub.StreamObserver;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.Callable;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.function.Consumer;

final class Stream {
  static final class Lease {
    final LeaseRef ref;
    private final long seconds;
    // A FutureTask catches every Throwable, and its cancel interrupts only the handler, never the ack or nack.
    private final FutureTask<Void> work;
    private volatile boolean done;

    private Lease(LeasedTask task, Callable<Void> handler) {
      ref = LeaseRef.newBuilder().setTaskId(task.getTaskId()).setLeaseToken(task.getLeaseToken()).build();
      seconds = task.getLeaseDuration().getSeconds();
      work = new FutureTask<>(handler);
    }

    // Runs the handler on this thread. Throws unless it has done its work.
    void run() throws ExecutionException {
      work.run();
      Thread.interrupted();  // clears the flag
      try {
        work.get();
      } catch (CancellationException | InterruptedException ended) {
        throw new ExecutionException(new InterruptedException("the lease ended"));
      }
      done = true;
    }
  }

  private final Connection connection;
  private final Map<Long, Lease> leases = new ConcurrentHashMap<>();  // by token, until the node has their ack or nack
  private final CompletableFuture<Void> stop = new CompletableFuture<>();
  private StreamObserver<ConsumeRequest> requests;  // of the newest stream; guarded by this

  Stream(Connection connection) {
    this.connection = connection;
  }

  Lease hold(LeasedTask task, Callable<Void> handler) {
    var lease = new Lease(task, handler);
    leases.put(task.getLeaseToken(), lease);
    return lease;
  }

  void forget(Lease lease) {
    leases.remove(lease.ref.getLeaseToken());
  }

  void endLease(String taskId, long token, Object reason) {
    System.err.println("the lease of task " + taskId + " has ended: " + reason);
    Lease lease = leases.get(token);
    if (lease != null) lease.work.cancel(true);
  }

  // A second signal ends the program at once. This is no shutdown hook, because the hooks of other libraries would close
  // what the handlers still need.
  void stopOn(String... signals) {
    for (String name : signals) {
      sun.misc.Signal.handle(new sun.misc.Signal(name), signal -> { if (!stop.complete(null)) System.exit(1); });
    }
  }

  // Passes on the responses of one stream after the other. Returns after a signal, once all tasks are forgotten.
  void forEach(Consumer<ConsumeResponse> action) throws InterruptedException {
    var reader = new Thread(() -> { while (!stop.isDone()) connection.persisting(outage -> consume(outage, action)); });
    reader.start();
    stop.join();
    synchronized (this) {
      if (requests != null) requests.onNext(ConsumeRequest.newBuilder().setNoMoreTasks(true).build());
    }
    reader.join(2000);  // for tasks that are on their way
    while (!leases.isEmpty()) Thread.sleep(50);
  }

  // Runs one stream. Throws its error, unless it ends with OK.
  private Void consume(Connection.Outage outage, Consumer<ConsumeResponse> action) throws Exception {
    BlockingQueue<CompletableFuture<ConsumeResponse>> responses = new LinkedBlockingQueue<>();
    synchronized (this) {
      requests = connection.asyncStub().consume(new StreamObserver<>() {
        @Override public void onNext(ConsumeResponse response) { responses.add(CompletableFuture.completedFuture(response)); }
        @Override public void onError(Throwable error) { responses.add(CompletableFuture.failedFuture(error)); }
        @Override public void onCompleted() { responses.add(CompletableFuture.completedFuture(null)); }
      });
      requests.onNext(firstRequest(outage));
    }
    for (ConsumeResponse response; (response = responses.take().get()) != null; ) {
      outage.over();
      action.accept(response);
    }
    return null;
  }

  private ConsumeRequest firstRequest(Connection.Outage outage) {
    var start = Settings.START.toBuilder();
    // Waiting acks go first, or this stream could get their tasks again. Even an empty ack is answered, which ends the outage.
    var acks = AckRequest.newBuilder();
    leases.forEach((token, lease) -> {
      if (!lease.work.isDone() && outage.seconds() > lease.seconds) endLease(lease.ref.getTaskId(), token, "no node answers");
      start.addHeld(lease.ref);
      if (lease.done) acks.addLeases(lease.ref);
    });
    return ConsumeRequest.newBuilder().setStart(start).setAck(acks).setNoMoreTasks(stop.isDone()).build();
  }
}
