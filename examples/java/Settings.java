// What Producer and Worker read from the environment. ../README.md lists the variables.
import com.google.common.net.HostAndPort;
import com.google.common.net.InetAddresses;
import com.google.protobuf.Duration;
import fila.v1.Queue.ConsumeStart;
import fila.v1.Queue.WorkerInfo;
import io.grpc.ChannelCredentials;
import io.grpc.InsecureChannelCredentials;
import io.grpc.TlsChannelCredentials;
import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.UUID;

final class Settings {
  static final String SERVERS = get("FILA_SERVERS", "127.0.0.1:50051").replace(" ", "");
  static final String QUEUE = get("FILA_QUEUE", "examples");
  static final ConsumeStart START = start();

  private static String get(String name, String otherwise) {
    String value = System.getenv(name);
    return value == null || value.isEmpty() ? otherwise : value;
  }

  private static void require(boolean condition, String problem) {
    if (condition) return;
    System.err.println(problem);
    System.exit(1);
  }

  private static ConsumeStart start() {
    int concurrency = Integer.parseInt(get("FILA_CONCURRENCY", "1"));
    require(concurrency >= 1, "FILA_CONCURRENCY must be at least 1");
    String host = host();
    // Containers can share both the host name and the process id.
    String id = String.format("%.64s-%.8s-%s", host, UUID.randomUUID(), ProcessHandle.current().pid());
    return ConsumeStart.newBuilder().setQueue(QUEUE).setConcurrency(concurrency).setWorkerId(id)
        .setLeaseDuration(Duration.newBuilder().setSeconds(Long.parseLong(get("FILA_LEASE_SECONDS", "0"))))  // 0 means the queue's
        .setWorkerInfo(WorkerInfo.newBuilder().setHost(host).setLibrary("grpc-java"))
        .build();
  }

  private static String host() {
    try {
      return InetAddress.getLocalHost().getHostName();
    } catch (UnknownHostException error) {
      return get("HOSTNAME", "unknown");
    }
  }

  // Empty if there is none. It reads the file each time, so you can replace that.
  static String token() {
    String file = get("FILA_CLIENT_TOKEN_FILE", "");
    try {
      return file.isEmpty() ? "" : Files.readString(Path.of(file)).strip();
    } catch (IOException error) {
      throw new UncheckedIOException(error);
    }
  }

  // Ends the program if the token would leave this machine in plain text.
  static ChannelCredentials credentials() throws IOException {
    String ca = get("FILA_CLIENT_TLS_CA", ""), certificate = get("FILA_CLIENT_TLS_CERT", ""), key = get("FILA_CLIENT_TLS_KEY", "");
    require(certificate.isEmpty() == key.isEmpty() && (key.isEmpty() || !ca.isEmpty()),
        "a client certificate needs FILA_CLIENT_TLS_CA, _CERT and _KEY");
    if (!token().isEmpty()) {
      String allowed = get("FILA_CLIENT_ALLOW_INSECURE_TOKEN", "false");
      require(List.of("true", "1", "false", "0").contains(allowed), "FILA_CLIENT_ALLOW_INSECURE_TOKEN must be true, 1, false or 0");
      for (String server : SERVERS.split(",")) {
        require(!ca.isEmpty() || List.of("true", "1").contains(allowed) || isLoopback(server),
            "the token would go to " + server + " in plain text; use TLS (FILA_CLIENT_TLS_CA), "
                + "or set FILA_CLIENT_ALLOW_INSECURE_TOKEN=true if the network is already encrypted");
      }
    }
    if (ca.isEmpty()) return InsecureChannelCredentials.create();
    var tls = TlsChannelCredentials.newBuilder().trustManager(new File(ca));
    return (key.isEmpty() ? tls : tls.keyManager(new File(certificate), new File(key))).build();
  }

  // Looks up no name, because the answer could differ when gRPC connects.
  private static boolean isLoopback(String server) {
    String host = HostAndPort.fromString(server).getHost();
    return InetAddresses.isInetAddress(host) ? InetAddresses.forString(host).isLoopbackAddress() : host.equalsIgnoreCase("localhost");
  }
}
