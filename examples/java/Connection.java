// The channel and the retry rules, for Producer and Worker.
//
// Debian's packages: default-jdk-headless protobuf-compiler protobuf-compiler-grpc-java-plugin libgrpc-java libprotobuf-java
// libnetty-java libnetty-tcnative-java libguava-java libperfmark-java libgoogle-gson-java libgeronimo-annotation-1.3-spec-java.
// With Maven, grpc-protobuf brings the classes of google/rpc, and grpc-services adds the health checks.
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.concurrent.TimeUnit.SECONDS;

import com.google.common.base.Throwables;
import com.google.common.io.Resources;
import com.google.gson.Gson;
import com.google.protobuf.Any;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Message;
import com.google.rpc.ErrorInfo;
import com.google.rpc.RetryInfo;
import fila.v1.Queue.AckRequest;
import fila.v1.Queue.AckResponse;
import fila.v1.Queue.NackRequest;
import fila.v1.QueueServiceGrpc;
import io.grpc.ClientInterceptor;
import io.grpc.Grpc;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.NameResolverRegistry;
import io.grpc.Status;
import io.grpc.Status.Code;
import io.grpc.StatusRuntimeException;
import io.grpc.protobuf.StatusProto;
import io.grpc.stub.MetadataUtils;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.security.Security;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;

final class Connection {
  private static final Set<Code> OUTCOME_UNKNOWN =
      Set.of(Code.UNAVAILABLE, Code.DEADLINE_EXCEEDED, Code.ABORTED, Code.CANCELLED, Code.UNKNOWN, Code.INTERNAL);
  private static final int TRIES_MAX = 20;
  // Moves an ack or nack on from a node that has lost its leader.
  private static final int SETTLE_SECONDS = 5;

  final ManagedChannel channel;

  // service_config.json must be on the class path.
  Connection() {
    Security.setProperty("networkaddress.cache.ttl", "1");  // or a node that has moved stays lost for 30 s
    NameResolverRegistry.getDefaultRegistry().register(new NodeList());
    try {
      @SuppressWarnings("unchecked")
      Map<String, ?> config = new Gson().fromJson(Resources.toString(Resources.getResource("service_config.json"), UTF_8), Map.class);
      channel = Grpc.newChannelBuilder("nodes:///" + Settings.SERVERS.replace("[", "%5B").replace("]", "%5D"), Settings.credentials())
          .defaultServiceConfig(config)
          .enableRetry()
          .keepAliveTime(10, SECONDS)
          .keepAliveTimeout(5, SECONDS)
          .maxInboundMessageSize(17000000)
          .build();
    } catch (IOException error) {
      throw new UncheckedIOException(error);
    }
  }

  // Get a new one for each try, so that it has the current token.
  QueueServiceGrpc.QueueServiceBlockingStub stub() {
    return QueueServiceGrpc.newBlockingStub(channel).withInterceptors(withToken());
  }

  QueueServiceGrpc.QueueServiceStub asyncStub() {
    return QueueServiceGrpc.newStub(channel).withInterceptors(withToken());
  }

  private static ClientInterceptor withToken() {
    var metadata = new Metadata();
    String token = Settings.token();
    if (!token.isEmpty()) metadata.put(Metadata.Key.of("authorization", Metadata.ASCII_STRING_MARSHALLER), "Bearer " + token);
    return MetadataUtils.newAttachHeadersInterceptor(metadata);
  }

  // --- A worker's calls

  AckResponse ack(AckRequest.Builder request) {
    return persisting(outage -> stub().withDeadlineAfter(SETTLE_SECONDS, SECONDS).ack(request.setQueue(Settings.QUEUE).build()));
  }

  void nack(NackRequest.Builder request) {
    persisting(outage -> stub().withDeadlineAfter(SETTLE_SECONDS, SECONDS).nack(request.setQueue(Settings.QUEUE).build()));
  }

  // Cut, because a node refuses a huge request. Protobuf replaces what is not valid Unicode.
  static String stackTrace(Throwable error) {
    try {
      return String.format("%.65536s", Throwables.getStackTraceAsString(error).strip());
    } catch (RuntimeException fromGetMessage) {
      return error.getClass().getName();
    }
  }

  // --- Retries

  // The failures since a node last answered.
  static final class Outage {
    private int failures;
    private long began;

    void over() {
      failures = 0;
    }

    double seconds() {
      return failures == 0 ? 0 : (System.nanoTime() - began) / 1e9;
    }
  }

  interface Try<T> {
    T run(Outage outage) throws Exception;
  }

  // Makes the call until it succeeds, and returns its value. Throws the error if more tries won't help.
  <T> T retrying(Callable<T> call) throws Exception {
    return retrying(outage -> call.call(), TRIES_MAX, 5000);
  }

  // For a worker: outlasts any outage, and pauses only briefly, because leases are running out. An error that no retry
  // can fix, such as a revoked token, ends the program.
  <T> T persisting(Try<T> call) {
    try {
      return retrying(call, Integer.MAX_VALUE, 500);
    } catch (Throwable error) {
      error.printStackTrace();
      System.exit(1);
      throw new AssertionError(error);
    }
  }

  private <T> T retrying(Try<T> call, int triesMax, long pauseMaxMillis) throws Exception {
    var outage = new Outage();
    while (true) {
      String token = Settings.token();
      try {
        return call.run(outage);
      } catch (StatusRuntimeException | ExecutionException error) {
        if (outage.failures++ == 0) outage.began = System.nanoTime();
        Status status = Status.fromThrowable(error);
        ErrorInfo info = detail(error, ErrorInfo.class);
        RetryInfo retry = detail(error, RetryInfo.class);
        if (outage.failures <= TRIES_MAX || outage.failures % TRIES_MAX == 0) {
          String cause = status.getCause() == null ? "" : ": " + status.getCause();  // such as a wrong certificate
          System.err.println("failed: " + (info != null ? info.getReason() : status.getCode()) + ": " + status.getDescription() + cause);
        }
        boolean mayHelp = retry != null || OUTCOME_UNKNOWN.contains(status.getCode()) || !token.equals(Settings.token());
        if (outage.failures == triesMax || !mayHelp) throw error;
        long delay = retry == null ? 0 : retry.getRetryDelay().getSeconds() * 1000 + retry.getRetryDelay().getNanos() / 1000000;
        double pause = Math.min(50 * Math.pow(2, outage.failures), pauseMaxMillis) * (1 - Math.random() / 5);
        Thread.sleep(Math.max(delay, (long) pause));
        channel.resetConnectBackoff();
      }
    }
  }

  // The error's detail of this type, or null.
  private static <T extends Message> T detail(Throwable error, Class<T> type) throws InvalidProtocolBufferException {
    com.google.rpc.Status status = StatusProto.fromThrowable(error);
    if (status == null) return null;
    for (Any any : status.getDetailsList()) {
      if (any.is(type)) return any.unpack(type);
    }
    return null;
  }
}
